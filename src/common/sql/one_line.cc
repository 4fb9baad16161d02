#include "common/sql/one_line.h"

#include "common/sql/scanner.h"

namespace rqlite::sql {

std::optional<std::string> on_one_line(std::string_view text) {
  std::string line;
  Scanner scanner(text);
  std::size_t end = 0;  // of the last token
  while (true) {
    const std::string_view token = scanner.next();
    const std::size_t begin = scanner.place() - token.size();
    const std::string_view between = text.substr(end, begin - end);
    line += between.find('\n') == std::string_view::npos ? between : " ";
    if (token.empty()) return line;
    if (token.find('\n') != std::string_view::npos) return std::nullopt;
    line += token;
    end = scanner.place();
  }
}

}  // namespace rqlite::sql
