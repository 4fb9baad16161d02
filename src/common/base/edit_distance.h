#pragma once

#include <cstddef>
#include <string_view>

namespace rqlite {

// How many letters to insert, delete or replace to turn one word into the other.
std::size_t edit_distance(std::string_view a, std::string_view b);

}  // namespace rqlite
