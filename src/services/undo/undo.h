#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "common/base/result.h"
#include "services/history/point.h"
#include "services/history/progress.h"
#include "services/undo/identity/earlier_undos.h"
#include "services/undo/identity/id_holders.h"
#include "services/undo/identity/moved_keys.h"
#include "services/undo/live.h"
#include "services/undo/past.h"
#include "services/undo/plan/index_proof.h"
#include "services/undo/plan/plan.h"
#include "services/undo/plan/rules.h"
#include "services/undo/report.h"
#include "storage/sqlite/text/sql_writer.h"

namespace rqlite::undo {

// "4711.37" or "4711-4720".
std::string name_of(const history::WriteRange& range);

// Takes back one write, or a range of writes, and keeps all later ones. docs/internals/undo.md has
// the guarantees.
//
// Threads: one; all methods block. Memory does not grow with the number of rows.
class Undo {
 public:
  struct Options {
    history::WriteRange range = {};
    Selection selection = {};
    std::int64_t skip = 0;            // with more conflicts, the undo changes nothing
    std::uint64_t random_number = 0;  // for the names of the staging tables
    std::size_t batch_bytes = 1 << 20;
  };

  // All must outlive it.
  Undo(Options options, Past& past, Live& live, history::Progress& progress);

  // Call this first, and once. Writes nothing to the live database. kInvalid: the selection is
  // wrong, or has a table that is not supported.
  Result<Report> prepare();

  struct Outcome {
    std::optional<std::uint64_t> index;  // of its log entry; nullopt: there was nothing to do
    std::int64_t restored = 0;           // rows that it has restored, reverted or removed
    std::int64_t skipped = 0;
  };
  // Call this at most once. kInvalid: the present data does not allow it. kUnknown: it may have
  // been applied. After any other error, nothing has changed.
  Result<Outcome> apply();

  // Writes SQL that does the same.
  Status write_script(const sqlite::TextSink& sink);

 private:
  WrittenTables read_undone();
  void spare_other_users(const history::RowAuthors& authors, WrittenTables& written);
  // Passes the writes that it has not seen to `ids_` and `visit`. Returns false if some
  // are missing.
  bool read_later(const Past::Visit& visit);
  void follow_later_writes();
  // Holds other writes, and returns the statements for the conflicts that only history shows, and
  // that have arisen since prepare().
  Script find_late_conflicts();
  // Those that the rules of the final transaction cannot find. `table` is like Plan::notes().
  void note_conflicts_from_past(const std::string& table);
  void mark_conflicts();
  // Both return whether they have changed the plan.
  bool realign_tables();
  bool give_up_migration();

  const Options options_;
  Past& past_;
  Live& live_;
  Attempt attempt_;
  State before_;
  State after_;
  // From prepare() on.
  std::optional<State> now_;
  std::optional<Plan> plan_;
  std::optional<IdHolders> ids_;
  std::optional<MovedKeys> moved_keys_;
  std::optional<IndexProofs> index_proofs_;
  EarlierUndos undos_;
  bool relies_on_history_ = false;  // that of later writes
  std::optional<Rules> rules_;
  std::int64_t partial_ = 0;
  std::int64_t conflicts_ = 0;
};

}  // namespace rqlite::undo
