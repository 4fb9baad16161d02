#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace rqlite::terminal {

// Whether printable() returns `text` as it is.
bool is_printable(std::string_view text);

// `text` for a terminal: line feeds and tabs stay, and everything else that a terminal would obey
// becomes an escape such as \x1b. That is: control characters, changes of the writing direction,
// and bytes that are not UTF-8.
std::string printable(std::string_view text);
// The same, but also escapes line feeds and tabs, so that the text cannot forge a line.
std::string printable_line(std::string_view text);

// The number of characters (code points).
std::size_t characters_in(std::string_view text);

// How many columns a terminal needs for `text`. Chinese characters take two, accents that are
// combined with a letter none.
std::size_t columns_of(std::string_view text);

}  // namespace rqlite::terminal
