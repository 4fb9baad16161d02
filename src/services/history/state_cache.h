#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "services/history/past_state.h"
#include "services/history/recorder.h"

namespace rqlite::history {

// A node's copies of past states. The newest one is kept for the next job. An older one exists only
// while a job still reads it, so that a slow client does not hold up the others.
//
// Threads: any, but only one job at a time may call open() and advance().
class StateCache {
 public:
  static constexpr Nanos kIdleMax = std::chrono::minutes(10);
  // How long a job waits for the readers of the newest copy, before it makes another one.
  static constexpr Nanos kReadersWaitMax = std::chrono::seconds(2);
  static constexpr std::size_t kCopiesMax = 3;

  struct Options {
    sqlite::ConnectionSettings connection = {};
    std::function<std::string()> scratch_path;  // an unused one, for a file that a restart deletes
  };
  // A job is known by its Progress, and has at most one copy.
  using User = std::shared_ptr<Progress>;
  enum class Use : std::uint8_t { kRead, kAdvance };

  // The recorder and the clock must outlive it.
  StateCache(Options options, Recorder& recorder, const Clock& clock);
  ~StateCache();

  // These block. The state is valid until release(), which must also follow an error. kFull: too
  // many copies are being read.
  Result<PastState*> open(const User& user, Point point, bool inexact, Use use) EXCLUDES(mutex_);
  Status advance(const User& user, Point point) EXCLUDES(mutex_);
  // Like open(), but returns the newest copy as its last user has left it. Null unless that copy is
  // unused and at `point`.
  PastState* reopen(const User& user, Point point, bool inexact) EXCLUDES(mutex_);
  void release(const User& user) EXCLUDES(mutex_);

  // Deletes the copies that are idle or no longer in history. Also cancels their users, after a new
  // Report::revision, once the retention has passed, and on a nearly full disk. If only the budget
  // has dropped a state, its users finish: they have its last copy. Blocks.
  void sweep(bool has_free_space) EXCLUDES(mutex_);
  [[nodiscard]] bool empty() EXCLUDES(mutex_);
  // Whether the disk has a copy from before that Report::revision.
  [[nodiscard]] bool has_copy_before(std::uint64_t revision) EXCLUDES(mutex_);

 private:
  struct Copy {
    std::unique_ptr<PastState> state;  // null while it is being made
    Point point;
    bool inexact = false;
    std::uint64_t revision = 0;
    std::int64_t base_unix_milliseconds = 0;
    std::vector<User> users;
    TimePoint released;
    bool is_kept = true;      // after its last user
    std::uint64_t bytes = 0;  // of its main file

    [[nodiscard]] bool serves(bool wants_inexact, std::uint64_t last_revision) const {
      return is_kept && inexact == wants_inexact && revision == last_revision;
    }
  };

  // Adds the user to the newest copy, if others are reading this very state there.
  PastState* join_readers(const User& user, Point point, bool inexact) EXCLUDES(mutex_);
  void await_readers(Progress& progress) EXCLUDES(mutex_);
  // Gives the user the newest copy, if it is unused. Otherwise that copy is no longer kept.
  PastState* take_newest(const User& user, bool inexact) EXCLUDES(mutex_);
  Result<PastState*> make(const User& user, Point point, bool inexact, const Base& base)
      EXCLUDES(mutex_);
  void discard(const User& user) EXCLUDES(mutex_);
  void delete_unwanted() EXCLUDES(mutex_);
  void delete_idle() EXCLUDES(mutex_);
  void note_idle() REQUIRES(mutex_);
  // Precondition: it has one.
  Copy& copy_of(const User& user) REQUIRES(mutex_);

  const Options options_;
  Recorder& recorder_;
  const Clock& clock_;

  Mutex mutex_;
  CondVar released_;
  std::list<Copy> copies_ GUARDED_BY(mutex_);                      // oldest first
  std::multiset<std::uint64_t> being_deleted_ GUARDED_BY(mutex_);  // the revisions of former ones
};

}  // namespace rqlite::history
