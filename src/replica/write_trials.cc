#include "replica/write_trials.h"

#include <xxhash.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "base/duration.h"
#include "base/log.h"
#include "base/text.h"
#include "command/request.h"
#include "execution/request_runner.h"
#include "execution/slow_log.h"
#include "replica/machine.h"
#include "sql/scanner.h"
#include "sqlite/query_plan.h"
#include "sqlite/sql_text.h"

namespace rqlite::replica {
namespace {

using namespace std::chrono_literals;

constexpr auto kLookAtRoomEvery = 100ms;
// Allows for a statement that makes a small database many times larger.
constexpr std::uint64_t kRoomForStatement = 64 << 20;
constexpr auto kLimitedFor = 10s;
// A transaction's statements ran in less time on its branch, but other writes may have changed
// that.
constexpr Nanos kReplayTimeMax = 10s;
constexpr std::size_t kLimitedMax = 4096;
constexpr std::size_t kLoggedBytesMax = 300;

bool is_vacuum(BytesView sql) {
  return sqlite::first_keyword(sql) == sqlite::Keyword::kVacuum;  // not INTO another file
}

// Whether a statement reads rows, apart from those that it changes.
bool selects(BytesView sql) {
  constexpr std::string_view kSelect = "select";
  for (std::size_t at = 0; at + kSelect.size() <= sql.size(); at++) {
    if ((sql[at] | 0x20) != 's') continue;
    if (equal_ignoring_case(sql.substr(at, kSelect.size()), kSelect)) return true;
  }
  return false;
}

// Whether a statement may change much more than its text contains: all but INSERT with values.
bool may_change_much(BytesView sql) {
  const std::string_view verb = sql::Scanner(sql).next();
  const bool inserts = equal_ignoring_case(verb, "insert") || equal_ignoring_case(verb, "replace");
  return !inserts || selects(sql);
}

bool has_vacuum(BytesView request) {
  command::RequestReader reader(request);
  while (reader.next_sql()) {
    if (is_vacuum(reader.sql())) return true;
  }
  return false;
}

// Leaves no trace: SQL can see what the last statement changed.
bool has_endless_plan(execution::Writer& writer, BytesView sql) {
  sqlite::Connection& connection = writer.connection();
  const sqlite::ChangeCounters counters = connection.counters();
  const bool is_endless = sqlite::may_never_end(connection, sql);
  connection.restore_counters(counters);
  (void)connection.take_session_changed();
  (void)connection.take_virtual_table_written();
  return is_endless;
}

std::uint64_t hash_of(BytesView sql) { return XXH3_64bits(sql.data(), sql.size()); }

// The statement of `request` whose time was up.
std::string text_at(BytesView request, std::uint64_t place) {
  command::RequestReader reader(request);
  for (std::uint64_t i = 0; i <= place && reader.next_sql(); i++) continue;
  return execution::one_line(reader.sql(), kLoggedBytesMax);
}

}  // namespace

bool WriteTrials::needs_trial(BytesView batch) {
  const TimePoint now = clock_.now();
  if (TimePoint::rep last = looked_at_room_;
      now.time_since_epoch().count() - last > Nanos(kLookAtRoomEvery).count() &&
      looked_at_room_.compare_exchange_strong(last, now.time_since_epoch().count())) {
    const Room room = look_for_room_();
    fits_statement_ = room.free >= room.database + kRoomForStatement;
    fits_vacuum_ = room.free >= room.needed_for_vacuum();
  }
  const bool has_room = fits_vacuum_ && fits_statement_;
  return command::any_request(batch, [&](BytesView request) {
    if (!has_room && may_need_room_for(request)) return true;
    if (time_max_ == Nanos(0)) return false;
    command::RequestReader reader(request);
    const char* last = nullptr;
    while (reader.next_sql()) {
      if (std::exchange(last, reader.sql().data()) == reader.sql().data()) continue;
      if (!selects(reader.sql())) continue;
      MutexLock lock(mutex_);
      if (now - limited_since_ > kLimitedFor || !limited_.contains(hash_of(reader.sql()))) {
        return true;
      }
    }
    return false;
  });
}

bool WriteTrials::may_need_room_for(BytesView request) const {
  if (fits_vacuum_ && fits_statement_) return false;
  command::RequestReader reader(request);
  while (reader.next_sql()) {
    const bool fits = is_vacuum(reader.sql()) ? fits_vacuum_ : fits_statement_;
    if (!fits && may_change_much(reader.sql())) return true;
  }
  return false;
}

bool WriteTrials::may_never_end(Machine& machine, BytesView request) {
  if (time_max_ == Nanos(0)) return false;
  command::RequestReader reader(request);
  while (reader.next_sql()) {
    if (!selects(reader.sql())) continue;
    if (has_endless_plan(machine.writer(), reader.sql())) return true;
    const TimePoint now = clock_.now();
    MutexLock lock(mutex_);
    if (now - limited_since_ > kLimitedFor || limited_.size() >= kLimitedMax) {
      limited_.clear();
      limited_since_ = now;
    }
    limited_.insert(hash_of(reader.sql()));
  }
  return false;
}

Status WriteTrials::run(Machine& machine, const command::Header& header, Bytes& batch,
                        const std::function<Status()>& ended) {
  const std::optional<command::Command> decoded = command::decode_command(batch);
  if (!decoded) return {};
  const auto why_ended = [this, &ended]() -> Status {
    return is_stopped_ ? Status(Code::kUnavailable, "store not ready") : ended();
  };
  // How many statements of each request ran in time; nullopt: all.
  std::vector<std::optional<std::uint64_t>> in_time;
  bool is_changed = false;
  for (const BytesView request : decoded->requests) {
    std::optional<std::uint64_t>& ran_in_time = in_time.emplace_back();
    const bool needs_room = may_need_room_for(request);
    const bool needs_limit = may_never_end(machine, request);
    if ((!needs_room && !needs_limit) || machine.has_applied(request)) continue;
    execution::Trial trial(machine.writer());
    if (needs_room) trial.look_for_room();
    const bool is_replayed = command::RequestReader(request).flags().replayed;
    const Nanos time_max = is_replayed ? std::min(time_max_, kReplayTimeMax) : time_max_;
    const TimePoint deadline = needs_limit ? later(clock_.now(), time_max) : TimePoint::max();
    const auto ran =
        trial.run(request, header, [&] { return clock_.now() >= deadline || !why_ended().ok(); });
    RETURN_IF_ERROR(why_ended());
    if (!ran.ok()) {
      if (ran.error().code() != Code::kInvalid) return ran.error();
      // The request controls transactions itself, or cannot run in one.
      if (!needs_room || !has_vacuum(request)) continue;
      return {Code::kDiskFull, "disk is full: VACUUM needs room for two copies of the database"};
    }
    if (!*ran) continue;
    ran_in_time = *ran;
    is_changed = true;
    // Clients are told "execute timeout".
    log("store", "a write is not stored, because it has run for {}: {}",
        format_duration(std::chrono::round<std::chrono::milliseconds>(time_max)),
        text_at(request, **ran));
  }
  if (!is_changed) return {};
  Bytes limited;
  for (std::size_t i = 0; i < in_time.size(); i++) {
    command::append_request(limited, decoded->requests[i], in_time[i]);
  }
  batch = std::move(limited);
  return {};
}

}  // namespace rqlite::replica
