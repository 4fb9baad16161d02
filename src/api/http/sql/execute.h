#pragma once

#include <memory>
#include <optional>
#include <string>

#include "api/http/local_node.h"
#include "api/http/request_options.h"
#include "api/http/routing/proxy_to_leader.h"
#include "common/net/message.h"
#include "storage/replica/write.h"

namespace rqlite::http {

// POST /db/execute: has the leader write the statements to the log as one entry, and returns their
// results. With `queue`, see queued_write.h.
void execute(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// Makes the callback that answers the client with the results of a write. `served_by` must outlive
// the request.
std::unique_ptr<replica::WriteCallback> make_write_reply(
    RequestOptions options, std::shared_ptr<net::Reply> reply, const std::string& served_by,
    std::optional<ForwardedWrite> forwarded = std::nullopt);

}  // namespace rqlite::http
