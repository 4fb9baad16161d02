#pragma once

#include <cstdint>
#include <vector>

namespace rqlite::sqlite {

// What a checkpoint of the whole WAL does to the main file.
struct WalPages {
  std::vector<std::uint32_t> numbers;    // it writes these, from 1; unordered, with repetitions
  std::uint32_t last_kept = UINT32_MAX;  // it truncates the file after this page
};

}  // namespace rqlite::sqlite
