#include "common/sql/control.h"

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "common/sql/statements.h"

namespace rqlite::sql {
namespace {

// The tokens of a statement, with a look at the next one.
class Words {
 public:
  explicit Words(std::string_view statement) : scanner_(statement), next_(scanner_.next()) {}

  // Moves past the next token if it is `word`.
  bool take(std::string_view word) {
    if (!equal_ignoring_case(next_, word)) return false;
    next_ = scanner_.next();
    return true;
  }
  // Moves past TRANSACTION and its name, which are both optional. Returns the name.
  std::string_view take_transaction() {
    if (!take("transaction") || is_at_end() || equal_ignoring_case(next_, "to")) return {};
    const std::string_view name = next_;
    next_ = scanner_.next();
    return name;
  }
  [[nodiscard]] bool is_at_end() const { return next_.empty() || next_ == ";"; }

 private:
  Scanner scanner_;
  std::string_view next_;
};

Control rest_of_begin(Words& words) {
  bool reads_only = words.take("readonly");
  if (!reads_only && !words.take("deferred") && !words.take("immediate")) words.take("exclusive");
  reads_only |= equal_ignoring_case(words.take_transaction(), "readonly");
  if (!words.is_at_end()) return Control::kNone;
  return reads_only ? Control::kBeginReadOnly : Control::kBegin;
}

}  // namespace

Control control_of(std::string_view statement) {
  Words words(statement);
  if (words.take("begin")) return rest_of_begin(words);
  if (words.take("savepoint")) return Control::kSavepoint;
  if (words.take("release")) return Control::kRelease;
  const bool commits = words.take("commit") || words.take("end");
  if (!commits && !words.take("rollback")) return Control::kNone;
  words.take_transaction();
  if (words.is_at_end()) return commits ? Control::kCommit : Control::kRollback;
  return !commits && words.take("to") ? Control::kRollbackTo : Control::kNone;
}

bool begins_or_ends_transaction(std::string_view sql) {
  StatementReader reader(sql);
  while (const auto statement = reader.next()) {
    const Control control = control_of(statement->text);
    if (control == Control::kBegin || control == Control::kBeginReadOnly ||
        control == Control::kCommit || control == Control::kRollback) {
      return true;
    }
  }
  return false;
}

}  // namespace rqlite::sql
