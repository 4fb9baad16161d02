#pragma once

#include <cstdint>
#include <string>

namespace rqlite::command {

// The cluster level is a number in the replicated state. It determines which formats the members
// write, which rules they apply and which version of SQLite they run, so that all compute the same
// results while they run different releases. The leader raises it through the log, by one, once all
// members support the next level.
//
// Whatever a release adds to a format, or changes in how an entry is applied, starts with a new
// level. The code that writes or applies it checks the current level. A new cluster begins with
// the highest level that all its nodes support, or with the first if one runs 0.4.0 or earlier.
inline constexpr std::uint32_t kFirstLevel = 1;

// From this level on:
//   - An entry says whether foreign keys are enforced (Header::foreign_keys).
//   - Statements that write cannot read how the database lies in its file.
//   - The error of a request says which of its statements are stored.
//   - Another database that is loaded ends all idempotency keys.
//   - A cluster can begin with a backup. Until it is there, no request is applied.
//   - The cluster has a secret, which its members show to each other.
inline constexpr std::uint32_t kSecondLevel = 2;

// From this level on, requests may have the flags `native` and `replayed`, and a session of their
// own (request.h).
inline constexpr std::uint32_t kThirdLevel = 3;

// From this level on:
//   - An entry has a budget for each of its requests (Header::budget).
//   - A replayed request says how many steps it took on its branch, and gets a multiple of them.
//   - A statement that does not compile ends the transaction of a unified request.
//   - A new row of a replayed request that does not get its rowid is a conflict.
//   - What a table is, and not its name, decides whether a write may read it.
//   - PRAGMA optimize and FTS5's counters ignore what the connection has done before.
//   - Requests may be parts of a script, whose session has settings and temporary objects.
//   - The current time of a queued request is that of its acceptance.
//   - A member may deliver queued requests under its former Raft id. For that, the position of each
//     former member's newest stream is kept, and a recovery records whom it leaves out.
//   - libSQL's ALTER TABLE … ALTER COLUMN … TO … is a statement, and no longer a syntax error.
//   - In a native request, PRAGMA foreign_keys=OFF inside a transaction applies to DROP TABLE.
//   - DELETE without WHERE is the same program whether or not a member captures changes.
//   - A request may name its user, and is held to the limits that it carries (user.h).
//   - Members may keep history, and an entry erases it.
inline constexpr std::uint32_t kFourthLevel = 4;

// From this level on:
//   - Requests may have the flag `spreads_keys` (request.h).
//   - PRAGMA incremental_vacuum frees more than one page.
//   - PRAGMA auto_vacuum applies to the VACUUM of a later request.
//   - A new idempotency key belongs to its user, and keeps the index of its entry.
//   - Limited users may send harmless settings and definitions that change nothing, and views are
//     merged into their writes.
//   - An entry may be tentative (Header::is_tentative). So a queue's batch may be applied in part,
//     and a repetition of it applies the rest.
//   - The rows of a replayed request count as growth of the database (Header::growth).
//   - History records the error text of a request, its dropped rows, and whether it had no effect.
inline constexpr std::uint32_t kFifthLevel = 5;

// The highest level that this release supports. Defined in a file of its own, so that tests can
// link the same program with the next level (tests/blackbox/next_level.cc).
extern const std::uint32_t kLevelMax;

// The error of a node that finds a level above its own.
inline std::string needs_later_release(const std::string& what, std::uint32_t level,
                                       const std::string& release) {
  return what + " needs cluster level " + std::to_string(level) + ", and this release supports " +
         std::to_string(kLevelMax) + ": start " +
         (release.empty() ? "the release that wrote it" : "release " + release) +
         ", or a later one. Nothing is lost";
}

}  // namespace rqlite::command
