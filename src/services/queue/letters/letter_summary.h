#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "services/queue/letters/dead_letter.h"

namespace rqlite::queue {

// Counts dead letters by their error, table and user, for people who look for missing rows, and
// their bytes by user. Summaries can be added up, and taken out of the sum again.
//
// Bound: an error may quote its statement, so letters beyond kGroupsMax pairs of an error and a
// table count as "other errors". Users are counted exactly. Not thread-safe.
class LetterSummary {
 public:
  static constexpr std::size_t kGroupsMax = 100;

  struct Group {
    std::string error;             // the letter's first one
    std::string table;             // see written_table()
    std::string user = {};         // empty: without a name, or users without a group of their own
    std::string other_error = {};  // see DeadLetter

    friend auto operator<=>(const Group&, const Group&) = default;
  };
  struct Count {
    std::uint64_t letters = 0;
    std::uint64_t rows = 0;  // each statement counts as one
  };
  using Groups = std::map<Group, Count>;

  void add(const DeadLetter& letter);
  void add(const LetterSummary& part);
  // Precondition: `part` was added, and has not changed.
  void remove(const LetterSummary& part);

  // The kGroupsMax groups with the most rows. The other users share a group for each error and
  // table, of which there are at most as many.
  [[nodiscard]] Groups groups() const;

  // Whether the user holds at least an equal share of `bytes_max`, or of all bytes if those are
  // fewer, among the users with letters. The share does not grow with the letters, or two faulty
  // senders would overtake each other in turn.
  [[nodiscard]] bool holds_share(std::string_view user, std::uint64_t bytes_max) const;

 private:
  std::map<Group, std::map<std::string, Count>> counts_;  // by a group without a user, and by user
  std::map<std::string, std::uint64_t, std::less<>> bytes_by_user_;
  std::uint64_t bytes_ = 0;
};

}  // namespace rqlite::queue
