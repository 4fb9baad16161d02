#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "services/history/base.h"
#include "services/history/entry.h"
#include "services/history/point.h"
#include "services/history/progress.h"
#include "storage/dedup/client_sessions.h"
#include "storage/execution/group_apply.h"
#include "storage/execution/writer.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/files/entry_vfs.h"

namespace rqlite::history {

// Runs recorded writes again on a copy of their base, with the code that applies the log. It syncs
// nothing, and leaves the files "-wal" and "-shm" beside the copy.
//
// Threads: one at a time. Failure: any error is final. kInvalid: another engine has recorded a
// write, or its effect is not the recorded one.
class Replayer {
 public:
  struct Options {
    sqlite::ConnectionSettings connection = {};
    Engine engine = {};  // of this process
    // Goes on in both cases of kInvalid, and logs the first writes whose effect differs.
    bool inexact = false;
    // Collects the idempotency keys of the writes, for packed_keys().
    bool keeps_keys = false;

    // An extension that `recorded` lacks could replace a function that its writes have used.
    [[nodiscard]] Options without_added_extensions(const Engine& recorded) const;
  };

  static Result<std::unique_ptr<Replayer>> open(const std::string& path, const Base& base,
                                                Options options);

  // Sets the idempotency keys that the base had (dedup/packed_keys.h). Call it before add().
  Status begin_with_keys(BytesView packed);
  // Those keys, and the keys of the writes that have run.
  [[nodiscard]] Bytes packed_keys();

  // Call if the entries from here on were recorded by another engine than that of the base.
  void set_recorded_by(const Engine& engine);

  // Adds the entry's requests between point() and `until`; they may run later. The caller passes
  // all entries in order. It passes one again to continue in its middle.
  static constexpr Point kNoEnd{UINT64_MAX, 0};
  Status add(const Entry& entry, Point until, Progress& progress);
  // Runs all that was added, so that other connections see it. Unless one of them is in a read
  // transaction, the main file then has the whole state.
  Status finish(Progress& progress);

  // For the requests that run from now on. An empty one ends that.
  void watch_rows(const sqlite::RowWatcher& watcher) { writer_->watch_rows(watcher); }

  // After the last request that was added.
  [[nodiscard]] Point point() const { return point_; }
  [[nodiscard]] std::uint64_t writes() const { return writes_; }
  // The rule by which the copy's indexes are filled, and which its readers must follow.
  [[nodiscard]] bool like_matches_blobs() const { return has_new_like_results_; }

 private:
  struct Expected {
    WriteId id;
    execution::RequestEffect effect;
  };

  Replayer(const Base& base, Options options);
  Status run(Progress& progress);
  [[nodiscard]] Status compare(const std::vector<execution::GroupApply::Work>& done);

  const Options options_;
  Status can_replay_;
  std::uint64_t differences_ = 0;
  Point point_;
  // Whether the copy is known to have the stored results of LIKE that level 9 gives.
  bool has_new_like_results_;
  std::uint64_t writes_ = 0;
  std::uint64_t page_bytes_ = 0;

  sqlite::EntryVfs checkpoint_vfs_;
  std::unique_ptr<sqlite::Connection> checkpointer_;
  std::unique_ptr<execution::Writer> writer_;
  dedup::ClientSessions sessions_;  // has only keys
  std::unique_ptr<execution::GroupApply> groups_;

  // Added, and not run yet.
  std::vector<execution::GroupApply::Work> work_;
  std::deque<Bytes> requests_;
  std::vector<Expected> expected_;
  std::size_t bytes_ = 0;
};

}  // namespace rqlite::history
