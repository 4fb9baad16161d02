#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace rqlite::auth {

// Values by a prefix of a name. Const methods may run concurrently.
template <typename Value>
class PrefixMap {
 public:
  // Replaces an earlier value of the same prefix.
  void set(std::string_view prefix, Value value) {
    lengths_.insert(prefix.size());
    values_.insert_or_assign(std::string(prefix), std::move(value));
  }

  // The value of the longest prefix of `name`; null if there is none.
  [[nodiscard]] const Value* find(std::string_view name) const {
    for (auto length = lengths_.lower_bound(name.size()); length != lengths_.end(); ++length) {
      const auto found = values_.find(name.substr(0, *length));
      if (found != values_.end()) return &found->second;
    }
    return nullptr;
  }

 private:
  std::set<std::size_t, std::greater<>> lengths_;  // of the prefixes
  std::map<std::string, Value, std::less<>> values_;
};

}  // namespace rqlite::auth
