#pragma once

#include <memory>

#include "api/http/local_node.h"
#include "api/http/queue/queued_response.h"
#include "api/http/request_options.h"
#include "common/base/bytes.h"
#include "common/net/message.h"

namespace rqlite::http {

// Responds with status 401 if the sender is a limited user without any right to write, whose
// requests could only become dead letters. Returns whether it has.
bool refuses_reader(LocalNode& node, const net::Request& request, net::Reply& reply);

// Puts an encoded request, which has been checked, into this node's write queue, and responds as
// the parameters `wait`, `results`, `timeout` and `noleader` say. Runs on the connection's thread.
void queue_request(LocalNode& node, const net::Parameters& parameters,
                   const RequestOptions& options, Bytes encoded, ClientReads client_reads,
                   std::shared_ptr<net::Reply> reply);

// POST /db/execute?queue: puts the statements into this node's write queue, which shares log
// entries between requests.
void execute_queued(LocalNode& node, net::Request&& request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
