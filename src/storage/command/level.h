#pragma once

#include <cstdint>

namespace rqlite::command {

// The cluster level is a number in the replicated state. It determines which formats the members
// write, which rules they apply and which version of SQLite they run, so that all compute the same
// results while they run different releases. The leader raises it through the log, by one, once all
// members support the next level.
//
// Whatever a release adds to a format, or changes in how an entry is applied, starts with a new
// level. Give the change a predicate below, and ask that wherever the format is written or the rule
// is applied. A new cluster begins with the highest level that all its nodes support.
//
// The predicates up to kLevelServed serve only stored entries, which run under the rules of their
// level. Code that takes requests or talks to members does not ask them.
inline constexpr std::uint32_t kFirstLevel = 1;

// Level 2. A cluster that begins with a backup has at least this level.
inline constexpr std::uint32_t kSecondLevel = 2;

// An entry says whether foreign keys are enforced (Header::foreign_keys).
constexpr bool entries_set_foreign_keys(std::uint32_t level) { return level >= kSecondLevel; }
// Statements that write cannot read how the database lies in its file.
constexpr bool hides_file_layout(std::uint32_t level) { return level >= kSecondLevel; }
// The error of a request says which of its statements are stored.
constexpr bool errors_name_stored_part(std::uint32_t level) { return level >= kSecondLevel; }
// Loading another database ends all idempotency keys.
constexpr bool load_forgets_keys(std::uint32_t level) { return level >= kSecondLevel; }

// Level 3. Requests may have the flags `native` and `replayed`, and a session of their own
// (request.h).
inline constexpr std::uint32_t kThirdLevel = 3;

// Level 4. Entries have budgets (Header::budget). Requests may be parts of a script, and name their
// user (user.h).
inline constexpr std::uint32_t kFourthLevel = 4;

// A statement that does not compile ends the transaction of a unified request, and an error of only
// one member does not. A limit that rolls back a transaction fails the rest of its request.
constexpr bool has_strict_errors(std::uint32_t level) { return level >= kFourthLevel; }
// An outcome says what is stored (RequestResult::runs, is_refused and has_partial_statement), and
// members keep the outcomes of more queued requests.
constexpr bool has_detailed_outcomes(std::uint32_t level) { return level >= kFourthLevel; }
// A new row of a replayed request that does not get its rowid is a conflict.
constexpr bool checks_replayed_rowids(std::uint32_t level) { return level >= kFourthLevel; }
// What a table is, and not its name, decides whether a write may read it.
constexpr bool judges_tables_by_kind(std::uint32_t level) { return level >= kFourthLevel; }
// PRAGMA optimize and FTS5's counters ignore what the connection has done before. DELETE without
// WHERE is the same program whether or not a member captures changes.
constexpr bool hides_connection_history(std::uint32_t level) { return level >= kFourthLevel; }
// The current time of a queued request is that of its acceptance.
constexpr bool uses_acceptance_time(std::uint32_t level) { return level >= kFourthLevel; }
// A member may deliver queued requests under its former Raft id. For that, the position of each
// former member's newest stream is kept, and a recovery records whom it leaves out.
constexpr bool accepts_former_members(std::uint32_t level) { return level >= kFourthLevel; }
// libSQL's ALTER TABLE … ALTER COLUMN … TO … is a statement, and no longer a syntax error.
constexpr bool has_alter_column(std::uint32_t level) { return level >= kFourthLevel; }
// In a native request, PRAGMA foreign_keys=OFF inside a transaction applies to DROP TABLE.
constexpr bool honors_late_foreign_keys_off(std::uint32_t level) { return level >= kFourthLevel; }
// Members may keep history, and an entry erases it.
constexpr bool has_history(std::uint32_t level) { return level >= kFourthLevel; }

// Level 5. Requests may have the flag `spreads_keys` (request.h).
inline constexpr std::uint32_t kFifthLevel = 5;

// PRAGMA incremental_vacuum frees more than one page.
constexpr bool completes_vacuums(std::uint32_t level) { return level >= kFifthLevel; }
// PRAGMA auto_vacuum applies to the VACUUM of a later request.
constexpr bool keeps_auto_vacuum(std::uint32_t level) { return level >= kFifthLevel; }
// A new idempotency key belongs to its user, and keeps the index of its entry.
constexpr bool keys_belong_to_users(std::uint32_t level) { return level >= kFifthLevel; }
// Limited users may send harmless settings and definitions that change nothing, and views are
// merged into their writes.
constexpr bool allows_harmless_statements(std::uint32_t level) { return level >= kFifthLevel; }
// An entry may be tentative (Header::is_tentative). So a queue's batch may be applied in part, and
// a repetition of it applies the rest.
constexpr bool has_tentative_entries(std::uint32_t level) { return level >= kFifthLevel; }
// The rows of a replayed request count as growth of the database (Header::growth).
constexpr bool counts_replayed_growth(std::uint32_t level) { return level >= kFifthLevel; }
// History records the error text of a request, its dropped rows, and whether it had no effect.
constexpr bool has_detailed_history(std::uint32_t level) { return level >= kFifthLevel; }

// Level 6. Members defer a request that takes long (Header::first_steps), and run it as an open
// entry (Header::is_open). Requests may have the flag `is_of_tool` (request.h).
inline constexpr std::uint32_t kSixthLevel = 6;

// An outcome says whether a failed request was rolled back (RequestResult::is_rolled_back).
constexpr bool reports_rollbacks(std::uint32_t level) { return level >= kSixthLevel; }
// Each call of sqlite3_randomness() by an extension gives new bytes, as randomblob() does.
constexpr bool extensions_draw_new_bytes(std::uint32_t level) { return level >= kSixthLevel; }
// Which of its errors a statement reports does not depend on whether a member has used a view.
constexpr bool hides_known_views(std::uint32_t level) { return level >= kSixthLevel; }
// SQL has vectors, percentiles and generate_series (sqlite/functions/added_functions.h).
constexpr bool has_added_functions(std::uint32_t level) { return level >= kSixthLevel; }
// A snapshot says which entry last changed the database, and where a restored database came from
// (Replacement::origin).
constexpr bool records_origin(std::uint32_t level) { return level >= kSixthLevel; }

// Level 7.
inline constexpr std::uint32_t kSeventhLevel = 7;

// A first attempt (Header::first_steps) pays for the bytes that it skips in a large row, and ends
// within an instruction that deletes many rows.
constexpr bool has_strict_first_attempts(std::uint32_t level) { return level >= kSeventhLevel; }
// SQL has current_user().
constexpr bool has_current_user(std::uint32_t level) { return level >= kSeventhLevel; }
// A voter may become a non-voter (Member::is_demoted). It steps down if it has become the leader
// meanwhile.
constexpr bool can_demote(std::uint32_t level) { return level >= kSeventhLevel; }

// Level 8. A request carries the time limit of its user (UserView::time_limit).
inline constexpr std::uint32_t kEighthLevel = 8;

// A limited user's conditions with date functions use the indexes behind a view
// (sqlite/amalgamation/rights.c).
constexpr bool trusts_date_functions(std::uint32_t level) { return level >= kEighthLevel; }
// The many statements of an open entry share one commit, so the leader measures less disk space.
constexpr bool long_writes_share_commit(std::uint32_t level) { return level >= kEighthLevel; }
// The writer keeps its connection and its schema after a definition that finds its object, and
// after the settings that clients send at their start. No result is meant to depend on that.
constexpr bool keeps_unchanged_schema(std::uint32_t level) { return level >= kEighthLevel; }

// Level 9.
inline constexpr std::uint32_t kNinthLevel = 9;

// An idempotency key that is no longer among the newest is spared, unless its user has the most of
// the spared keys (dedup/request_keys.h).
constexpr bool shares_keys_among_users(std::uint32_t level) { return level >= kNinthLevel; }
// The backup that a new cluster begins with brings its idempotency keys (Replacement::keys).
constexpr bool restores_keys(std::uint32_t level) { return level >= kNinthLevel; }
// A loaded dump may fill the shadow tables of its virtual tables.
constexpr bool loads_shadow_tables(std::uint32_t level) { return level >= kNinthLevel; }
// An erasure of history also drops the rows in the results that members keep for retries.
constexpr bool erasure_covers_outcomes(std::uint32_t level) { return level >= kNinthLevel; }
// A text that changes no row has neither the ID nor the count of an earlier statement.
constexpr bool reports_only_own_changes(std::uint32_t level) { return level >= kNinthLevel; }
// The error after the last value of AUTOINCREMENT does not blame the disk.
constexpr bool names_exhausted_ids(std::uint32_t level) { return level >= kNinthLevel; }
// LIKE and GLOB compare the bytes of a BLOB as text, and are no longer false for it. The entry that
// raises the level computes their stored results again (sqlite/like_results.h).
constexpr bool like_matches_blobs(std::uint32_t level) { return level >= kNinthLevel; }
// A client's PRAGMA foreign_keys=OFF ends once a node leads that has started with -fk since then
// (replica/inherited_pragma.h). A PRAGMA that returns to the flag's value leaves no setting behind.
constexpr bool restart_ends_foreign_keys_off(std::uint32_t level) { return level >= kNinthLevel; }
// The streams of libSQL's clients begin with foreign keys on. It depends on the level at which the
// cluster was founded, because the programs of an earlier cluster may rely on the flag -fk.
constexpr bool libsql_enforces_foreign_keys(std::uint32_t founding_level) {
  return founding_level >= kNinthLevel;
}
// In a native request, DROP TABLE leaves other tables alone unless the whole cluster enforces
// foreign keys. Migrations that rebuild a table would otherwise delete rows under that default.
constexpr bool native_drops_keep_children(std::uint32_t level) { return level >= kNinthLevel; }
// The cluster may have a time zone other than UTC (TimeZoneChange).
constexpr bool has_time_zone(std::uint32_t level) { return level >= kNinthLevel; }

// The release before this one, and its highest level. No older release can share a cluster with
// this one, so a leader raises a lower level at once. Until then, a node takes no requests.
inline constexpr const char* kPreviousRelease = "0.8.0";
inline constexpr std::uint32_t kLevelServed = kEighthLevel;

// The levels that this release applies, and their SQLite. Defined in a file of its own, so that
// tests can link the same program with others (tests/support/next_level.cc).
extern const std::uint32_t kLevelMax;
extern const std::uint32_t kLevelMin;
// The sqlite::library_source() of all these levels. Another SQLite may store other rows, so it
// needs a new level, which is also the new kLevelMin.
extern const char* const kSqliteOfLevels;
// The last release that applies the level before kLevelMin; empty if there is no such level.
extern const char* const kEarlierRelease;

}  // namespace rqlite::command
