#include "storage/execution/schema_log.h"

#include <fmt/format.h>

#include "common/base/text.h"
#include "common/sql/scanner.h"
#include "storage/execution/slow_log.h"

namespace rqlite::execution {

void SchemaLog::note(std::string_view statement, std::int64_t version) {
  // Only a rollback makes a version come again.
  while (!noted_.empty() && noted_.back().version >= version) noted_.pop_back();
  constexpr std::size_t kBytesMax = 200;
  // Without comments and runs of whitespace, which could push the object's name out of the line.
  std::string text;
  sql::Scanner scanner(statement);
  for (std::size_t end = 0; text.size() <= kBytesMax && scanner.skip_blanks();
       end = scanner.place()) {
    if (!text.empty() && scanner.place() > end) text += ' ';
    const std::string_view token = scanner.next();
    // Its first run creates the table of statistics.
    if (text.empty() && equal_ignoring_case(token, "analyze")) return;
    text += token.substr(0, kBytesMax + 1);
  }
  noted_.push_back({one_line(text, kBytesMax), version});
}

std::vector<std::string> SchemaLog::lines(command::UserView user, std::uint64_t index,
                                          std::int64_t version) const {
  constexpr std::size_t kNameBytesMax = 100;
  const std::string who = user.name.empty()
                              ? "an unnamed client"
                              : fmt::format(R"(user "{}")", one_line(user.name, kNameBytesMax));
  std::vector<std::string> lines;
  for (const Noted& each : noted_) {
    if (each.version > version) break;
    lines.push_back(
        fmt::format("{} changed the schema at index {}: {}", who, index, each.statement));
  }
  return lines;
}

}  // namespace rqlite::execution
