#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "api/http/request_options.h"
#include "common/base/bytes.h"
#include "common/net/message.h"

namespace rqlite::http {

// What the client of a queued request reads of the response.
enum class ClientReads {
  kBody,
  // It repeats the request after any status but 2xx, as log and metrics agents do. So a `wait` that
  // times out gets 202, and a request that fails always becomes a dead letter.
  kStatusOnly,
};

// Puts an encoded request, which has been checked, into this node's write queue, and responds as
// the parameters `wait`, `results`, `timeout` and `noleader` say. Runs on the connection's thread.
void queue_request(LocalNode& node, const net::Parameters& parameters,
                   const RequestOptions& options, Bytes encoded, ClientReads client_reads,
                   std::shared_ptr<net::Reply> reply);

// POST /db/execute?queue: puts the statements into this node's write queue, which shares log
// entries between requests.
void execute_queued(LocalNode& node, net::Request& request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
