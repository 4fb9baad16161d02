#pragma once

#include <memory>
#include <optional>

#include "api/http/request_cost.h"
#include "api/http/request_memory.h"
#include "common/net/message.h"

namespace rqlite::http {

// Replaces a gzip body by its content. Returns the refusal if the body is corrupt (400), too large
// (413), compressed in another way (415), or if other requests have the memory (503).
//
// A body that is not compressed stays as it is, whatever its Content-Encoding says: rqlite ignores
// that header, so clients with a wrong one exist.
//
// The content has the limits of a plain body, with `cost` if the route has one. Its memory is held
// through `reply`, as by RequestMemory::admit(). This may take long: the server handles a body with
// large content on a thread for large requests.
std::optional<net::Response> decode_body(net::Request& request, const RequestMemory& memory,
                                         const std::optional<RequestCost>& cost,
                                         std::shared_ptr<net::Reply>& reply);

}  // namespace rqlite::http
