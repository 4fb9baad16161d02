#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "tools/shell/table_statements.h"

namespace rqlite::shell {

// Finds the DROP TABLE of a script that would destroy rows which the script means to keep.
//
// Migrations change a column by copying the rows to a new table, dropping the old one, and giving
// the new one its name. SQLite loses rows there in two ways: the copy has failed, or foreign keys
// are on, so that the DROP runs their ON DELETE actions. Not all tools switch them off first,
// because they are off by default in SQLite.
class DropGuard {
 public:
  // Runs queries where the DROP TABLE will run, and returns the first value of all their rows.
  using Ask = std::function<Result<std::vector<std::string>>(const std::vector<std::string>&)>;
  // Returns the text that follows the DROP TABLE, as far as it is known. It may wait for that.
  using Peek = std::function<std::string()>;

  // Call the first for each statement of the script, and the second if it fails or is skipped.
  void note(std::string_view statement);
  void note_failure(std::string_view statement);
  [[nodiscard]] bool has_failed_copy() const { return !uncopied_.empty(); }
  [[nodiscard]] bool has_failed_copy_of(const TableName& table) const {
    return uncopied_.contains(table.name);
  }
  void forget_failures() { uncopied_.clear(); }

  // Fails if the table has rows that a failed statement was to copy, or that cannot be ruled out.
  [[nodiscard]] Status check_copy(const TableName& table, const Ask& ask) const;
  // For foreign keys that are on. kInvalid if the script rebuilds the table, and the DROP would
  // delete or change rows of another one that the script does not put back.
  [[nodiscard]] Status check_rebuild(const TableName& table, const Ask& ask,
                                     const Peek& peek) const;

  // Whether the text `ahead` gives another table this name, or restores the table.
  [[nodiscard]] bool is_rebuilt(const TableName& table, std::string_view ahead) const;

 private:
  // Whether a statement of the text `ahead` fills the table from a copy that the script has made.
  [[nodiscard]] bool is_restored(const std::string& table, std::string_view ahead) const;

  std::map<std::string, std::set<std::string>> copies_;  // the targets of each source
  std::set<std::string> uncopied_;
};

}  // namespace rqlite::shell
