#include "storage/execution/schema_log.h"

#include <fmt/format.h>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "storage/execution/slow_log.h"

namespace rqlite::execution {

void SchemaLog::note(std::string_view statement) {
  constexpr std::size_t kBytesMax = 200;
  // Without comments and runs of whitespace, which could push the object's name out of the line.
  std::string text;
  sql::Scanner scanner(statement);
  for (std::size_t end = 0; text.size() <= kBytesMax && scanner.skip_blanks();
       end = scanner.place()) {
    if (!text.empty() && scanner.place() > end) text += ' ';
    const std::string_view token = scanner.next();
    const bool only_updates_statistics_or_indexes =
        text.empty() &&
        (equal_ignoring_case(token, "analyze") || equal_ignoring_case(token, "reindex"));
    if (only_updates_statistics_or_indexes) return;
    text += token.substr(0, kBytesMax + 1);
  }
  statements_.push_back(one_line(text, kBytesMax));
}

std::vector<std::string> SchemaLog::lines(command::UserView user, std::uint64_t index) const {
  constexpr std::size_t kNameBytesMax = 100;
  const std::string who = user.name.empty()
                              ? "an unnamed client"
                              : fmt::format(R"(user "{}")", one_line(user.name, kNameBytesMax));
  std::vector<std::string> lines;
  for (const std::string& statement : statements_) {
    lines.push_back(fmt::format("{} changed the schema at index {}: {}", who, index, statement));
  }
  return lines;
}

}  // namespace rqlite::execution
