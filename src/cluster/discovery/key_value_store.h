#pragma once

#include <optional>
#include <string>

#include "common/base/bytes.h"
#include "common/base/result.h"

namespace rqlite::discovery {

// An external store, where nodes that do not know each other find a shared value.
//
// Calls block, and fail with kUnavailable when they are stopped. After any error, a write may have
// been executed. Not thread-safe, unless stated otherwise.
class KeyValueStore {
 public:
  virtual ~KeyValueStore() = default;

  // The value at some moment since the call began; nullopt: there is no such key.
  virtual Result<std::optional<Bytes>> get(const std::string& key) = 0;
  // True for exactly one of several concurrent callers. False: the key exists, and is unchanged.
  virtual Result<bool> create_if_absent(const std::string& key, const Bytes& value) = 0;
  virtual Status put(const std::string& key, const Bytes& value) = 0;

  // Text for messages: "key rqlite/leader of Consul at 127.0.0.1:8500".
  [[nodiscard]] virtual std::string place(const std::string& key) const = 0;
};

}  // namespace rqlite::discovery
