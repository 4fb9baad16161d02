#pragma once

#include <cstdint>
#include <functional>

#include "storage/sqlite/amalgamation/meter.h"
#include "storage/sqlite/budget.h"
#include "storage/sqlite/error.h"

struct sqlite3;

namespace rqlite::sqlite {

// Holds the statements of clients on one connection to a budget. amalgamation/meter.c does the
// counting, and has its rules.
//
// A statement that exceeds the budget fails like one that is interrupted: if it writes, SQLite
// rolls back the whole transaction. All later statements fail, until the next start().
//
// Threads: that of the connection.
class Meter {
 public:
  enum class Limit { kNone, kSteps, kDisk, kMemory, kRows };

  // `database` must outlive *this. There is no budget until start().
  explicit Meter(sqlite3* database);

  // Begins to count from zero.
  void start(const Budget& budget);
  // Call right after start(): the shared account gets only these steps, fewer than the budget's,
  // and the bytes of functions and full-text tables cost it more. For `is_strict`, see
  // command::has_strict_first_attempts().
  void begin_first_attempt(std::uint64_t steps, bool is_strict);
  // The same as start() for work that no other member repeats, so that what modules do while a
  // statement is prepared can count too. `is_ended` is for interrupt_while().
  void start_alone(const Budget& budget, const std::function<bool()>& is_ended);
  // Call it before each statement of the request that may write.
  void begin_statement(bool may_begin_transaction);
  // Whether the statement that steps next counts. Those of the server do not.
  void set_counting(bool counts) { counters_.is_on = counts ? 1 : 0; }
  // Statements that count fail with Fault::kInterrupt while `condition` holds. It must outlive the
  // connection.
  void interrupt_while(const std::function<bool()>& condition);

  // Lets add_row() be called so many times. One more call exceeds the limit. If that is for its
  // last row, the statement still succeeds, so ask exceeded() after each.
  void limit_rows(std::uint64_t rows) { rows_left_ = rows_max_ = rows; }
  void add_row();

  // Limits only the memory for preparing a statement, on a connection that has no budgets.
  void limit_compiling(std::uint64_t bytes);

  // Work that differs between members has an account of its own, with the same budget, but only
  // the disk space that the shared one has left. Each call changes to the other account.
  void change_account();

  // Precondition for both: begin_first_attempt() was not called.
  [[nodiscard]] std::uint64_t steps_used() const;
  // What a strict first attempt would have paid for the same work.
  [[nodiscard]] std::uint64_t steps_as_first_attempt() const {
    return steps_used() + static_cast<std::uint64_t>(counters_.surcharge);
  }
  // The disk space of the rows that the main database has gained since start(), less those lost,
  // and of the gaps between them.
  [[nodiscard]] std::int64_t growth() const;
  // The most disk space that the request has had, without pages that are written again.
  [[nodiscard]] std::uint64_t disk_bytes_peak() const {
    return static_cast<std::uint64_t>(counters_.disk_bytes_peak);
  }
  // The worst case for the pages that it has written again. After start(), it may begin with the
  // count of earlier requests.
  [[nodiscard]] std::int64_t rewritten_bytes() const { return counters_.rewritten_bytes; }
  void set_rewritten_bytes(std::int64_t bytes) { counters_.rewritten_bytes = bytes; }
  // The limit that a statement has exceeded since start().
  [[nodiscard]] Limit exceeded() const {
    switch (counters_.stop) {
      case kRqliteMeterSteps:
        return Limit::kSteps;
      case kRqliteMeterDisk:
        return Limit::kDisk;
      case kRqliteMeterMemory:
        return Limit::kMemory;
      case kRqliteMeterRows:
        return Limit::kRows;
      case kRqliteMeterRuns:
      case kRqliteMeterInterrupted:
        break;
    }
    return Limit::kNone;
  }
  // The error of that statement, and of all later ones. Ok if there was none.
  [[nodiscard]] Error excess() const;
  // Makes the error of a statement name its cause, if that is the budget or an interrupt. SQLite's
  // modules report these in their own words.
  void explain(Error& error) const;
  // The error of the last call into SQLite, if that failed at a limit for preparing. Else ok.
  [[nodiscard]] Error take_compile_excess();

  // For the rows that the request returns.
  [[nodiscard]] std::uint64_t result_bytes_left() const { return result_bytes_left_; }
  void add_result_bytes(std::uint64_t bytes) {
    result_bytes_left_ -= std::min(bytes, result_bytes_left_);
  }
  [[nodiscard]] const Budget& budget() const { return budget_; }

  struct Account {
    RqliteMeter counters{};
    std::uint64_t result_bytes_left = 0;
  };
  // For a request that goes back to an earlier statement.
  struct State {
    Budget budget;
    Account current;
    Account other;
    bool is_local = false;
    std::uint64_t rows_left = 0;
  };
  [[nodiscard]] State state() const {
    return {budget_, {counters_, result_bytes_left_}, other_, is_local_, rows_left_};
  }
  void restore(const State& state);

 private:
  void set_steps(std::uint64_t steps);
  void set_budget(const Budget& budget);

  sqlite3* const database_;
  RqliteMeter& counters_;
  Budget budget_;
  std::uint64_t result_bytes_left_ = 0;
  Account other_;
  bool is_local_ = false;  // the current account
  std::uint64_t rows_max_ = 0;
  std::uint64_t rows_left_ = 0;
};

// How many steps this machine makes in a second, in a statement whose steps are quick. The first
// call takes some milliseconds. Thread-safe.
std::uint64_t steps_per_second();

}  // namespace rqlite::sqlite
