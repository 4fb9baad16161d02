// What the shell learns from SQLite's grammar, and a session's text: both must stop, and agree with
// the other readers of the same text.
#include <cstddef>
#include <cstdint>
#include <string>

#include "common/base/check.h"
#include "common/sql/nesting.h"
#include "common/sql/statements.h"
#include "storage/command/session.h"
#include "storage/sqlite/text/grammar.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace rqlite;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto session = command::session_in(text)) {
    CHECK(command::session_in(command::to_text(*session)) == session);
  }
  sql::Nesting nesting;
  sql::StatementReader reader(text);
  while (const auto next = reader.next()) nesting.add(next->text);

  sqlite::Grammar whole;
  whole.add(text);
  sqlite::Grammar in_lines;
  for (std::size_t at = 0; at <= text.size();) {
    const std::string_view line = text.substr(at, text.find('\n', at) - at);
    (void)in_lines.fit_of(line);
    in_lines.add(line);
    at += line.size() + 1;
  }
  CHECK(whole.is_empty() == in_lines.is_empty());
  return 0;
}
