#include "tools/shell/words.h"

#include "common/base/text.h"

namespace rqlite::shell {

std::optional<std::string> take_word(std::string_view& text) {
  text = trimmed(text);
  if (text.empty()) return std::nullopt;
  const char quote = text.front();
  const bool is_quoted = quote == '"' || quote == '\'';
  const std::size_t begin = is_quoted ? 1 : 0;
  const std::size_t end = is_quoted ? text.find(quote, 1) : text.find_first_of(" \t");
  std::string word(text.substr(begin, end == std::string_view::npos ? end : end - begin));
  text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
  return word;
}

std::string as_word(const std::string& word) {
  if (!word.empty() && word.find_first_of(" \t\"'") == std::string::npos) return word;
  return word.find('\'') == std::string::npos ? "'" + word + "'" : "\"" + word + "\"";
}

std::string single_name(std::string_view argument) {
  std::string_view rest = argument;
  const std::optional<std::string> word = take_word(rest);
  return word && trimmed(rest).empty() ? *word : std::string(trimmed(argument));
}

std::vector<std::string> split_list(std::string_view list) {
  std::vector<std::string> items;
  for (const std::string_view item : split_trimmed(list, ',')) {
    if (!item.empty()) items.emplace_back(item);
  }
  return items;
}

}  // namespace rqlite::shell
