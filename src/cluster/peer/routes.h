#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "cluster/peer/peer_protocol.h"
#include "common/base/bytes.h"
#include "common/base/check.h"
#include "common/base/text.h"
#include "common/net/message.h"

namespace rqlite::peer {

// A table of routes of the inter-node port. Each part of the server adds its own.
//
// Threads: one fills the table before the port gets it. Handlers run on the port's threads, and
// must not block.
class Routes {
 public:
  using Handler = std::function<void(net::Request, std::shared_ptr<net::Reply>)>;
  // kAnyNode includes nodes without a cluster, and the time before the store opens.
  enum class Access : std::uint8_t { kMembers, kAnyNode };
  struct Route {
    std::string_view method;
    Handler handle;
    Access access;
  };

  // `method` and `path` are constants.
  void add(std::string_view method, std::string_view path, Handler handle,
           Access access = Access::kMembers) {
    const bool is_new = by_path_.emplace(path, Route{method, std::move(handle), access}).second;
    CHECK(is_new);
  }
  // Returns null if there is no such route.
  [[nodiscard]] const Route* find(std::string_view path) const {
    const auto found = by_path_.find(path);
    return found == by_path_.end() ? nullptr : &found->second;
  }

 private:
  std::map<std::string_view, Route> by_path_;
};

// Helpers for handlers.

inline std::optional<std::uint64_t> number_of(const net::Request& request, const char* name) {
  return to_number(request.parameters.text(name, ""));
}
inline std::optional<raft::RaftId> sender_of(const net::Request& request) {
  return raft_id_of(header_of(request, kFromHeader).value_or(""));
}
inline net::Response content(Bytes body) {
  return {200, "application/octet-stream", {}, std::move(body)};
}
inline net::Response bad_request(std::string why) {
  return failure({Code::kInvalid, std::move(why)});
}

}  // namespace rqlite::peer
