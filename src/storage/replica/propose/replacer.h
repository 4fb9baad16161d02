#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/status.h"
#include "storage/command/command.h"
#include "storage/replica/write.h"
#include "storage/snapshot/database_files.h"
#include "storage/snapshot/set_aside.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::replica {

// Releases a file once the entry that should install it has the `outcome`. `has_pieces`: the
// members got it through the log, so a restart may replay the pieces into it. Otherwise it is
// local, and no earlier entry refers to it.
void release_file(snapshot::SetAside& set_aside, std::uint64_t file, bool has_pieces,
                  const Status& outcome);

// Sends a file to all members through the log, in pieces (incoming_database.h).
//
// Pieces are small, so that other writes fit in between, and few are in flight, so that they fill
// neither memory nor the log's queue.
class FileSender {
 public:
  static constexpr std::size_t kPieceBytes = 256 << 10;
  static constexpr int kOnTheirWayMax = 4;

  // Proposes a piece, and calls `callback`, on any thread, once it is applied here.
  using Propose =
      std::function<void(const command::Piece& piece, std::unique_ptr<WriteCallback> callback)>;

  // `file` identifies the file at `path` in the log. `files` must outlive *this.
  FileSender(FileSystem& files, std::string path, const command::Replacement& file,
             Propose propose);

  // Blocks until all pieces are applied here, and closes the file. On failure the members discard
  // the pieces, and nothing has changed.
  Status run();

 private:
  Status send(File& file, std::uint64_t offset);
  // Counts a piece as in flight, until the callback is called.
  std::unique_ptr<WriteCallback> begin_one() EXCLUDES(mutex_);
  void ended(const Status& status) EXCLUDES(mutex_);
  // Blocks until at most `count` pieces are in flight. Returns the first failure.
  Status wait_until_left(int count) EXCLUDES(mutex_);

  FileSystem& files_;
  const std::string path_;
  const command::Replacement file_;
  const Propose propose_;

  Mutex mutex_;
  CondVar changed_;
  int on_their_way_ GUARDED_BY(mutex_) = 0;
  Status failed_ GUARDED_BY(mutex_);
};

// Replaces the database of all members by a file: checks the file and sets it aside, sends it
// through the log if there are other members, and proposes the entry that installs it everywhere.
class Replacer {
 public:
  // The log operations that it needs. Called from any thread.
  class Log {
   public:
    virtual ~Log() = default;
    virtual void put(const command::Piece& piece, std::unique_ptr<WriteCallback> callback) = 0;
    virtual void put(const command::Replacement& replacement,
                     std::unique_ptr<WriteCallback> callback) = 0;
  };

  // All must outlive *this and its writes.
  Replacer(Log& log, snapshot::SetAside& set_aside, FileSystem& files,
           const snapshot::DatabaseFiles& paths, const Clock& clock)
      : log_(log), set_aside_(set_aside), files_(files), paths_(paths), clock_(clock) {}

  // Takes ownership of the file at `path`, even on failure. Sets the file and the size of
  // `replacement`. `level` is the cluster's. From any thread, and blocks. Failure: as
  // DataDirectory::replace_database().
  void replace(const std::string& path, std::uint32_t level, bool has_other_members,
               std::unique_ptr<WriteCallback> callback, command::Replacement replacement = {},
               sqlite::CheckDepth depth = sqlite::CheckDepth::kIndexes);

  // On the leader, cancels a file that this or an earlier leader began to send and did not finish
  // or cancel. Otherwise members would keep its pieces, and could not be sent snapshots. Runs on
  // the apply thread, with the file's applied part.
  void give_up_orphan(const std::optional<snapshot::IncomingFile>& incoming);

 private:
  void put(const command::Replacement& replacement, bool has_pieces,
           std::unique_ptr<WriteCallback> callback);
  Status send_to_members(const command::Replacement& replacement);

  Log& log_;
  snapshot::SetAside& set_aside_;
  FileSystem& files_;
  const snapshot::DatabaseFiles& paths_;
  const Clock& clock_;

  std::atomic<bool> is_sending_{false};
  TimePoint next_give_up_;  // used by the apply thread only
};

}  // namespace rqlite::replica
