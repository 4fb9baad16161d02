#pragma once

#include <functional>
#include <optional>
#include <span>

#include "common/base/status.h"
#include "storage/raft/types.h"

namespace rqlite::raft {

// Receives what recovery reads.
class LogReplay {
 public:
  virtual ~LogReplay() = default;
  // Entries come in order, possibly with gaps before the snapshot. An entry whose index came before
  // replaces the earlier one and all later ones. The view is valid only during the call.
  virtual void entry(const EntryView& entry) = 0;
  // Discards all entries so far.
  virtual void restart() = 0;
};

// Stores entries and hard state durably.
//
// Threads: the driver's thread only, except that readers may run on any. Failure: after any error
// other than those that reserve() and begin_erasure() name, the state on disk is unknown and the
// driver must stop.
class Log {
 public:
  virtual ~Log() = default;

  // Ensures that the next append() has room for this many entries with `bytes` of data in total.
  // May block while a file is prepared. Returns kDiskFull if there is no room; then nothing has
  // changed, and a later call may succeed.
  virtual Status reserve(std::size_t entries, std::size_t bytes) = 0;

  // Whether there is room beyond the next few entries, by the last attempt to allocate it. If that
  // failed, starts another attempt without waiting for it.
  virtual bool has_room() = 0;

  // Appends `hard_state`, if given, and `entries`. An entry whose index is already in the log
  // replaces that entry and all later ones. Everything is durable when this returns ok.
  virtual Status append(const std::optional<HardState>& hard_state,
                        std::span<const EntryView> entries) = 0;

  // Returns a function that reads entries [low, high). It may run on any thread, even while the log
  // changes. It passes at least one entry to `sink`, then as many as take up `bytes_max` on disk.
  // The views are valid only during the call. Precondition: the log holds the entries.
  using Sink = std::function<void(const EntryView&)>;
  using Reader = std::function<Status(const Sink& sink)>;
  virtual Reader reader(Index low, Index high, std::size_t bytes_max) = 0;

  // Entries up to `index` are no longer needed.
  virtual void release(Index index) = 0;

  // Continues in a file that has never had other content. From now on, release() deletes the
  // earlier files instead of reusing them. Precondition: all that was reserved is appended. After
  // kDiskFull or kUnavailable, a later call may succeed.
  virtual Status begin_erasure() = 0;
  // The index that release() needs to delete all of those files; nullopt if they are gone.
  [[nodiscard]] virtual std::optional<Index> last_to_erase() const = 0;

  // The first entry such that the log from there on takes at most `bytes` of disk space, or as
  // little as it can without losing its latest entries.
  [[nodiscard]] virtual Index first_within(std::uint64_t bytes) const = 0;

  // Empties the log durably. Its next entry follows `index`, which had `term`. Called when a
  // snapshot has replaced the node's state.
  virtual Status restart_after(Index index, Term term) = 0;
};

}  // namespace rqlite::raft
