#include "storage/sqlite/meter.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <chrono>
#include <utility>

#include "common/base/check.h"
#include "common/base/file_system.h"
#include "storage/sqlite/amalgamation/additions.h"

namespace rqlite::sqlite {
namespace {

// Half of the range, so that no sum overflows.
constexpr std::int64_t kUnlimited = INT64_MAX / 2;

const char* explanation_of(RqliteWorstCase cause) {
  switch (cause) {
    case kRqliteWorstGaps:
      return ", with the worst case for the gaps that deleted and smaller rows leave in pages";
    case kRqliteWorstCopies:
      return ", with the worst case for the pages that it keeps for a rollback. It may fit in "
             "smaller parts";
    case kRqliteWorstRewrites:
      return ", with the worst case for the pages that it writes again. It may fit once earlier "
             "writes have ended";
    case kRqliteNoWorstCase:
      break;
  }
  return "";
}

// Small enough that several of these can be added to a limit.
std::int64_t estimate_of(std::uint64_t bytes) {
  return static_cast<std::int64_t>(std::min<std::uint64_t>(bytes, kUnlimited / 8));
}

std::int64_t limit_of(std::uint64_t amount) {
  return amount == 0 ? kUnlimited
                     : static_cast<std::int64_t>(std::min<std::uint64_t>(amount, kUnlimited));
}

std::uint64_t measure_steps_per_second() {
  // Runs this short are seldom preempted, and the quickest one counts.
  constexpr int kRuns = 8;
  constexpr const char* kCount =
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 5000) "
      "SELECT count(*) FROM n";
  // A slower result would be that of an overloaded machine, which may be quick again later.
  double best = 100e6;
  sqlite3* database = nullptr;
  CHECK(sqlite3_open(":memory:", &database) == SQLITE_OK);
  Meter meter(database);
  meter.set_counting(true);
  for (int i = 0; i < kRuns; i++) {
    meter.start({});
    const auto began = std::chrono::steady_clock::now();
    CHECK(sqlite3_exec(database, kCount, nullptr, nullptr, nullptr) == SQLITE_OK);
    const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
    if (took.count() > 0) {
      best = std::max(best, static_cast<double>(meter.steps_used()) / took.count());
    }
  }
  sqlite3_close(database);
  return static_cast<std::uint64_t>(best);
}

}  // namespace

Meter::Meter(sqlite3* database) : database_(database), counters_(*rqlite_meter(database)) {
  start({});
  counters_.allows_any_depth = 0;
}

void Meter::set_budget(const Budget& budget) {
  if (budget.value_bytes() != budget_.value_bytes()) {
    sqlite3_limit(database_, SQLITE_LIMIT_LENGTH, static_cast<int>(budget.value_bytes()));
  }
  budget_ = budget;
}

void Meter::start(const Budget& budget) {
  set_budget(budget);
  result_bytes_left_ = budget.result_bytes();
  counters_.stop = kRqliteMeterRuns;
  set_steps(budget.steps);
  counters_.is_first_attempt = 0;
  counters_.is_strict = 0;
  counters_.surcharge = 0;
  counters_.disk_bytes_max = limit_of(budget.disk_bytes);
  counters_.disk_bytes = 0;
  counters_.main = {};
  counters_.temporary = {};
  counters_.disk_bytes_peak = 0;
  counters_.rewritten_bytes = 0;
  counters_.rewritten_bytes_max = estimate_of(budget.rewritten_bytes);
  counters_.copies = {};
  counters_.copies.bytes_at_savepoint = -1;
  counters_.copies.database_bytes = estimate_of(budget.database_bytes);
  counters_.growth = 0;
  counters_.committed = {};
  counters_.memory_bytes_max = budget.memory_bytes == 0 ? 0 : limit_of(budget.memory_bytes);
  limit_compiling(budget.memory_bytes);
  counters_.allows_any_depth = budget.memory_bytes == 0 ? 1 : 0;
  other_ = {counters_, result_bytes_left_};
  is_local_ = false;
}

void Meter::begin_first_attempt(std::uint64_t steps, bool is_strict) {
  set_steps(steps);
  counters_.is_first_attempt = 1;
  counters_.is_strict = is_strict ? 1 : 0;
}

void Meter::set_steps(std::uint64_t steps) {
  // Most requests end before their first check.
  constexpr std::int64_t kStepsToFirstCheck = 4096;
  counters_.steps_to_check = std::min(limit_of(steps), kStepsToFirstCheck);
  counters_.steps_after_check = limit_of(steps) - counters_.steps_to_check;
}

void Meter::start_alone(const Budget& budget, const std::function<bool()>& is_ended) {
  start(budget.without_estimates());
  set_counting(true);
  counters_.counts_preparing = 1;
  interrupt_while(is_ended);
}

void Meter::begin_statement(bool may_begin_transaction) {
  rqlite_begin_statement(database_, may_begin_transaction ? 1 : 0);
}

void Meter::add_row() {
  if (rows_left_ > 0) {
    rows_left_--;
  } else if (counters_.stop == kRqliteMeterRuns) {
    counters_.stop = kRqliteMeterRows;
    counters_.steps_to_check = -1;  // which makes the next instruction check
  }
}

void Meter::limit_compiling(std::uint64_t bytes) {
  // SQLite's modules prepare statements when they are first used, which must never fail.
  constexpr std::int64_t kBytesMin = 1 << 20;
  // The count leaves out a good part of SQLite's allocations, and the allocator keeps these small
  // blocks for the thread afterwards.
  constexpr int kMargin = 4;
  counters_.compile_bytes_max = bytes == 0 ? 0 : std::max(limit_of(bytes) / kMargin, kBytesMin);
}

void Meter::change_account() {
  is_local_ = !is_local_;
  if (is_local_) other_.counters.disk_bytes_max = rqlite_disk_bytes_left(&counters_);
  std::swap(counters_, other_.counters);
  std::swap(result_bytes_left_, other_.result_bytes_left);
}

void Meter::restore(const State& state) {
  set_budget(state.budget);
  counters_ = state.current.counters;
  result_bytes_left_ = state.current.result_bytes_left;
  other_ = state.other;
  is_local_ = state.is_local;
  rows_left_ = state.rows_left;
}

void Meter::interrupt_while(const std::function<bool()>& condition) {
  counters_.owner = &condition;
  counters_.is_interrupted = [](const void* owner) {
    return (*static_cast<const std::function<bool()>*>(owner))() ? 1 : 0;
  };
}

std::uint64_t Meter::steps_used() const {
  return static_cast<std::uint64_t>(limit_of(budget_.steps) - counters_.steps_after_check -
                                    counters_.steps_to_check);
}

std::int64_t Meter::growth() const {
  return counters_.growth + rqlite_gap_bytes(&counters_.main.gaps, counters_.growth);
}

Error Meter::excess() const {
  const auto error = [](std::string text) { return Error{Fault::kStatement, std::move(text)}; };
  switch (exceeded()) {
    case Limit::kSteps:
      return error(
          fmt::format("execute timeout: the request exceeds its limit of {} steps (-write-timeout)",
                      budget_.steps));
    case Limit::kDisk:
      return error(fmt::format("disk is full: the request exceeds its limit of {} of disk space{}",
                               format_bytes(budget_.disk_bytes),
                               explanation_of(counters_.exceeded_by)));
    case Limit::kMemory:
      return error(fmt::format("out of memory: the request exceeds its limit of {} for values",
                               format_bytes(budget_.memory_bytes)));
    case Limit::kRows:
      return error(fmt::format(
          "too many rows: the user may change at most {} (max_rows), so nothing is changed",
          rows_max_));
    case Limit::kNone:
      break;
  }
  return {};
}

void Meter::explain(Error& error) const {
  const bool is_of_node = error.fault != Fault::kStatement && error.fault != Fault::kInterrupt;
  if (counters_.is_on == 0 || is_of_node) return;
  if (counters_.stop == kRqliteMeterInterrupted) {
    error = {Fault::kInterrupt, "interrupted"};
  } else if (exceeded() != Limit::kNone) {
    error = excess();
  } else if (error.text == sqlite3_errstr(SQLITE_TOOBIG) &&
             budget_.value_bytes() < Budget::kValueBytesMax) {
    error.text += fmt::format(": the memory sets a limit of {} for a value or a row",
                              format_bytes(budget_.value_bytes()));
  }
}

Error Meter::take_compile_excess() {
  const auto error = [](std::string text) {
    return Error{.fault = Fault::kStatement, .text = std::move(text), .codes = kTooBigError};
  };
  switch (std::exchange(counters_.compile_excess, kRqliteNoCompileExcess)) {
    case kRqliteCompiledTooMuch:
      return error(
          fmt::format("out of memory: the statement exceeds the limit of {} for compiling",
                      format_bytes(static_cast<std::uint64_t>(counters_.compile_bytes_max))));
    case kRqliteCompiledTooDeep:
      return error(fmt::format(
          "nested too deep: the statement exceeds the limit of {} levels, with its views, triggers "
          "and generated columns",
          int{kRqliteLevelsMax}));
    case kRqliteNoCompileExcess:
      break;
  }
  return {};
}

std::uint64_t steps_per_second() {
  static const std::uint64_t kMeasured = measure_steps_per_second();
  return kMeasured;
}

}  // namespace rqlite::sqlite
