#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/pause.h"
#include "common/base/result.h"
#include "common/base/thread.h"

namespace rqlite::replica {

// Periodic maintenance of the database.
enum class MaintenanceTask : std::uint8_t { kVacuum, kOptimize, kScrub };
inline constexpr std::array kMaintenanceTasks{MaintenanceTask::kVacuum, MaintenanceTask::kOptimize,
                                              MaintenanceTask::kScrub};

// "vacuum", "optimize" or "scrub".
const char* name_of(MaintenanceTask task);

// One value for each task.
template <typename T>
class PerTask {
 public:
  T& operator[](MaintenanceTask task) { return values_[static_cast<std::size_t>(task)]; }
  const T& operator[](MaintenanceTask task) const {
    return values_[static_cast<std::size_t>(task)];
  }
  friend bool operator==(const PerTask&, const PerTask&) = default;

 private:
  std::array<T, kMaintenanceTasks.size()> values_{};
};

// The persistent state of an enabled task.
struct MaintenanceTimes {
  WallTime since;                // last attempt, or when it was enabled
  std::optional<WallTime> last;  // last success

  friend bool operator==(const MaintenanceTimes&, const MaintenanceTimes&) = default;
};

using MaintenanceRecord = PerTask<std::optional<MaintenanceTimes>>;

// The file format: a line of three words for each enabled task.
//
//   vacuum 1795347287398 -                    the task's name
//   optimize 1795347287398 1795260887121      since, and last, in milliseconds since 1970;
//                                             `-` if it never succeeded
Bytes encode_maintenance(const MaintenanceRecord& record);
// Nullopt if the text is malformed.
std::optional<MaintenanceRecord> decode_maintenance(BytesView text);

// Computes when a task is due: one interval after its last attempt, or after it was enabled.
//
// Between runs of the process, wall-clock time counts. Within a run, the monotonic clock counts, so
// that a wall-clock jump cannot make a task due early. A time in the future, left by a wrong clock,
// counts as now.
class MaintenanceSchedule {
 public:
  // `interval` must be positive, and starts at `since`.
  MaintenanceSchedule(Nanos interval, WallTime since, WallTime wall_now, TimePoint now);

  [[nodiscard]] TimePoint due() const { return due_; }

  // Due one interval after `now`.
  void restart(TimePoint now) { due_ = now + interval_; }
  // Due after `pause`, or after an interval if that is shorter.
  void look_again(TimePoint now, Nanos pause);

 private:
  Nanos interval_;
  TimePoint due_;
};

// The store's interface for Maintenance, called on its thread.
class MaintenanceTarget {
 public:
  // Runs a task, and calls its argument with the outcome, once and on any thread.
  using Work = std::function<void(std::function<void(Status)>)>;
  virtual ~MaintenanceTarget() = default;

  // Ok if this node can write now; kNotLeader if another node leads.
  virtual Status may_maintain() = 0;
  // Calls `then`, once and on any thread, with the work to do now, null if there is none, or with
  // the reason why the task cannot run.
  virtual void plan(MaintenanceTask task, std::function<void(Result<Work>)> then) = 0;
};

// Runs VACUUM, ANALYZE and scrubs on the leader, each at most once per interval, across restarts.
// Changes go through the log as ordinary requests, so that replicas stay identical. A follower
// whose task is due leaves it to the leader and waits for another interval.
//
// Each attempt is recorded on disk first, so that a node that crashes in it does not repeat it at
// every start. A failed task is retried after ten minutes, or after an interval if that is shorter.
//
// Threads: its own, "maintenance", if a task is enabled; report() from any. stop() does not wait
// for a task in progress. The target may call back until the destructor.
class Maintenance {
 public:
  struct Options {
    // Zero disables the task.
    Nanos vacuum_interval{0};
    Nanos optimize_interval{0};
    Nanos scrub_interval{0};
  };

  // Reads the file at `path`, and removes disabled tasks from it. An unreadable file counts as
  // missing. All must outlive *this.
  Maintenance(const Options& options, FileSystem& files, std::string path, const Clock& clock,
              MaintenanceTarget& target);
  ~Maintenance() { stop(); }
  Maintenance(const Maintenance&) = delete;
  Maintenance& operator=(const Maintenance&) = delete;

  void stop() EXCLUDES(mutex_);

  struct TaskReport {
    bool is_on = false;
    std::uint64_t runs = 0;      // that succeeded
    std::uint64_t failures = 0;  // attempts that failed
    Nanos last_duration{0};      // of the last attempt
    WallTime next;               // the earliest time, by the current wall clock
    std::optional<WallTime> last;
  };
  using Report = PerTask<TaskReport>;
  [[nodiscard]] Report report() EXCLUDES(mutex_);

 private:
  void load(const Options& options) EXCLUDES(mutex_);
  void run() EXCLUDES(mutex_);
  // Blocks until a task is due. Nullopt: stopping.
  std::optional<MaintenanceTask> next() EXCLUDES(mutex_);
  void attend(MaintenanceTask task) EXCLUDES(mutex_);
  // Returns the task's outcome, or nullopt if stopping.
  std::optional<Status> carry_out(MaintenanceTask task) EXCLUDES(mutex_);
  void settle(MaintenanceTask task, const Status& outcome, Nanos took) EXCLUDES(mutex_);
  // Applies `change` to the record, and writes it to disk.
  Status change_record(const std::function<void(MaintenanceRecord&)>& change) EXCLUDES(mutex_);

  // Constant after construction.
  FileSystem& files_;
  const std::string path_;
  const Clock& clock_;
  MaintenanceTarget& target_;
  const std::shared_ptr<Pause> pause_ = std::make_shared<Pause>(clock_);

  Mutex mutex_;
  PerTask<std::optional<MaintenanceSchedule>> schedules_ GUARDED_BY(mutex_);  // nullopt: disabled
  Report attempts_ GUARDED_BY(mutex_);  // only their counts and durations
  MaintenanceRecord record_ GUARDED_BY(mutex_);

  Thread thread_;
};

class Store;

// Rows that ANALYZE reads of each index. SQLite recommends 100 to 1000.
inline constexpr int kAnalysisLimit = 1000;

// Runs the task kOptimize now, with this limit; 0: none. Calls `then`, once and on any thread, with
// the number of tables and new indexes that it has analyzed.
void optimize(Store& store, int limit, std::function<void(Result<std::size_t>)> then);

// The maintenance tasks of a store: VACUUM if the disk has space for it, ANALYZE with a row limit
// for tables with missing or stale statistics, and the scrub of Store::Options.
class MaintenanceWork final : public MaintenanceTarget {
 public:
  explicit MaintenanceWork(Store& store) : store_(store) {}  // must outlive it

  Status may_maintain() override;
  void plan(MaintenanceTask task, std::function<void(Result<Work>)> then) override;

 private:
  Status check_room_for_vacuum();

  Store& store_;
};

}  // namespace rqlite::replica
