#pragma once

#include <cstdint>
#include <string_view>

namespace rqlite::sqlite {

// SQLite's general text for an extended result code: "constraint failed".
std::string_view error_name(std::uint32_t code);

}  // namespace rqlite::sqlite
