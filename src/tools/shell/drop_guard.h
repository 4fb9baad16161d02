#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/sql/table_statements.h"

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
  // Returns the text that follows the DROP TABLE, as far as it is known. The first call may wait.
  using Peek = std::function<std::string_view()>;

  // Call the first for each statement of the script, and the second if it fails or is skipped.
  void note(std::string_view statement);
  void note_failure(std::string_view statement);
  [[nodiscard]] bool has_failed_copy() const { return !uncopied_.empty(); }
  void forget_failures() {
    uncopied_.clear();
    uncreated_.clear();
  }

  // Fails if a copy of the table has failed, and the script renames a table into its place that
  // may lack some of its data. Also if that table is from an earlier run, and has more rows.
  [[nodiscard]] Status check_copy(const sql::TableName& table, const Ask& ask,
                                  const Peek& peek) const;
  // For foreign keys that are on. kInvalid if the DROP would delete or change rows of another table
  // that the script neither puts back nor drops unread, and the script rebuilds one of the two.
  [[nodiscard]] Status check_rebuild(const sql::TableName& table, const Ask& ask,
                                     const Peek& peek) const;

  // If not, both checks pass. `ahead` is the text that follows the DROP.
  [[nodiscard]] bool may_rebuild(const sql::TableName& table, std::string_view ahead) const;

 private:
  [[nodiscard]] Status check_is_copied_once(const sql::TableName& table, const Ask& ask,
                                            const Peek& peek) const;
  // Whether the text `ahead` gives another table this name, or restores the table.
  [[nodiscard]] bool is_rebuilt(const std::string& table, std::string_view ahead) const;
  // The script's copy of the table that the text `ahead` puts back, if any. `is_emptied`: an UPDATE
  // cannot do that.
  [[nodiscard]] std::optional<std::string> restored_copy(const std::string& table, bool is_emptied,
                                                         std::string_view ahead) const;

  std::map<std::string, std::set<std::string>> copies_;  // the targets of each source
  std::set<std::string> uncopied_;
  // Tables whose CREATE has failed, or has allowed them to exist. They may have the rows of an
  // earlier run of the script.
  std::set<std::string> uncreated_;
};

}  // namespace rqlite::shell
