#include "common/base/fold.h"

#include "common/base/text.h"

namespace rqlite {

std::string fold_indented_lines(std::string_view text, std::size_t columns) {
  constexpr std::size_t kTabColumns = 8;
  std::string folded;
  while (!text.empty()) {
    std::string_view line = take_until(text, '\n');
    const std::string_view indent = line.substr(0, line.find_first_not_of(" \t"));
    line.remove_prefix(indent.size());
    std::size_t used = 0;
    for (const char c : indent) used += c == '\t' ? kTabColumns - used % kTabColumns : 1;
    while (used > 0 && used < columns && used + line.size() > columns) {
      std::size_t blank = line.rfind(' ', columns - used);
      if (blank == std::string_view::npos) blank = line.find(' ');
      if (blank == std::string_view::npos) break;
      folded.append(indent).append(line.substr(0, blank)).append("\n");
      line.remove_prefix(blank + 1);
    }
    folded.append(indent).append(line).append("\n");
  }
  return folded;
}

}  // namespace rqlite
