#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/base/status.h"

namespace rqlite {

// Collects what is wrong with settings, so that the operator learns of all mistakes at once.
//
// The rule for all settings is that the node never runs as if one were absent. If it cannot honor a
// setting, it does not start, or shuts that user out. So each reader of flags, variables or a file
// adds here what it does not understand, goes on reading, and fails with status(). A mistake names
// its key and the way out, and the caller that knows the file adds its path.
class Mistakes {
 public:
  // Adds each line of a failed `status` as one mistake. Returns status.ok().
  bool add(const Status& status) { return add("", status); }
  // The same, with "`place`: " before each line.
  bool add(std::string_view place, const Status& status);

  [[nodiscard]] bool empty() const noexcept { return texts_.empty(); }
  [[nodiscard]] const std::vector<std::string>& texts() const noexcept { return texts_; }
  // Ok if there are none. Otherwise kInvalid, with one line for each mistake.
  [[nodiscard]] Status status() const;

 private:
  std::vector<std::string> texts_;
};

// Like Status::with_context(), for each line of `status`.
Status mistakes_in(std::string_view place, const Status& status);

}  // namespace rqlite
