#pragma once

#include <map>
#include <optional>
#include <string>

#include "cluster/discovery/key_value_store.h"
#include "cluster/discovery/leader_reporter.h"

namespace rqlite::discovery {

// The leader's key, and a leader other than the node under test.
inline constexpr const char* kKey = "rqlite/leader";
inline const LeaderEntry kOther{"2", "http://two:4001", "two:4002", ""};

// An in-memory store that can be made unreachable.
class FakeStore final : public KeyValueStore {
 public:
  Result<std::optional<Bytes>> get(const std::string& key) override {
    gets++;
    if (!failure.ok()) return failure;
    const auto found = values.find(key);
    return found == values.end() ? std::optional<Bytes>() : found->second;
  }
  Result<bool> create_if_absent(const std::string& key, const Bytes& value) override {
    if (!failure.ok()) return failure;
    const bool done = values.emplace(key, value).second;
    if (loses_answers) return Status(Code::kUnavailable, "the answer was lost");
    return done;
  }
  Status put(const std::string& key, const Bytes& value) override {
    puts++;
    if (!failure.ok()) return failure;
    values[key] = value;
    return {};
  }
  [[nodiscard]] std::string place(const std::string& key) const override { return "key " + key; }

  std::map<std::string, Bytes> values;
  Status failure;              // result of all calls, if not ok
  bool loses_answers = false;  // creations succeed, but return an error
  int gets = 0;
  int puts = 0;
};

}  // namespace rqlite::discovery
