#include "services/queue/letters/letter_filter.h"

#include "common/base/text.h"
#include "common/base/text_encoding.h"
#include "common/sql/scanner.h"
#include "common/sql/statements.h"
#include "storage/command/request.h"

namespace rqlite::queue {
namespace {

struct TableUse {
  bool writes_it = false;
  bool does_more = false;
};

TableUse use_of_table(const DeadLetter& letter, std::string_view table) {
  TableUse use;
  for (command::RequestReader reader(command::first_request(letter.encoded)); reader.next_text();) {
    sql::StatementReader statements(reader.sql());
    while (const auto each = statements.next()) {
      (equal_ignoring_case(written_table(each->text), table) ? use.writes_it : use.does_more) =
          true;
    }
  }
  return use;
}

}  // namespace

std::string written_table(std::string_view statement) {
  sql::Scanner scanner(statement);
  if (!is_one_of(scanner.next(), {"insert", "replace", "update", "delete"})) return "";
  std::string_view token = scanner.next();
  if (equal_ignoring_case(token, "or")) {
    scanner.next();
    token = scanner.next();
  }
  if (is_one_of(token, {"into", "from"})) token = scanner.next();
  if (scanner.next() == ".") token = scanner.next();
  return sql::unquoted(token);
}

std::string_view group_text(std::string_view text) {
  return whole_characters(text, kGroupTextBytesMax);
}

bool LetterFilter::selects_part_of(const DeadLetter& letter) const {
  if (!user.empty() && letter.user().name != user) return false;
  if (!error.empty() && group_text(letter.error) != group_text(error)) return false;
  return table.empty() || use_of_table(letter, table).writes_it;
}

bool LetterFilter::selects_whole(const DeadLetter& letter) const {
  if (!error.empty() && !letter.other_error.empty()) return false;
  return selects_part_of(letter) && (table.empty() || !use_of_table(letter, table).does_more);
}

}  // namespace rqlite::queue
