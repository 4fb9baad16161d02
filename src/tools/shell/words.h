#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rqlite::shell {

// Removes the next word of a command's argument from `text` and returns it; nullopt at the end. A
// word with blanks stands in single or double quotes.
std::optional<std::string> take_word(std::string_view& text);

// `word` as take_word() reads it.
std::string as_word(const std::string& word);

// An argument that is one name: without its quotes if it has any. Otherwise blanks are part of it.
std::string single_name(std::string_view argument);

// The items of "a, b,,c", without blanks around them: a, b and c.
std::vector<std::string> split_list(std::string_view list);

}  // namespace rqlite::shell
