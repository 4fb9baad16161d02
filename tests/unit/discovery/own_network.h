#pragma once

#include <functional>
#include <optional>
#include <string>

namespace rqlite::discovery {

// Runs `body` on a new thread and returns its result. The thread, and all threads and programs that
// it starts, have their own loopback network and this /etc/resolv.conf. Nullopt: this needs root.
std::optional<std::string> in_own_network(const std::string& resolv_conf,
                                          const std::function<std::string()>& body);

}  // namespace rqlite::discovery
