#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "services/queue/letters/dead_letter.h"

namespace rqlite::queue {

// The table that a statement names after INSERT, REPLACE, UPDATE or DELETE; empty if it begins
// otherwise. SQLite could not tell, because the table of a dead letter often does not exist.
std::string written_table(std::string_view statement);

// So much of an error or a table tells two groups of letters apart.
inline constexpr std::size_t kGroupTextBytesMax = 300;
// That part of `text`. It ends with a whole character, so that a client can send it back.
std::string_view group_text(std::string_view text);

// Selects dead letters by their sender, table and error. An empty text selects all.
struct LetterFilter {
  std::string user = {};
  std::string table = {};  // in any case
  std::string error = {};  // only its group_text() counts

  [[nodiscard]] bool selects_all() const { return user.empty() && table.empty() && error.empty(); }
  // Whether any of its statements is selected.
  [[nodiscard]] bool selects_part_of(const DeadLetter& letter) const;
  // Whether all of them are, so that discarding the letter loses no row of another table, and none
  // that has failed for another reason.
  [[nodiscard]] bool selects_whole(const DeadLetter& letter) const;
};

}  // namespace rqlite::queue
