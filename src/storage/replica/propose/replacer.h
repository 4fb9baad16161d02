#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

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

// Reports the outcome of a database replacement to the writer, and releases the file. Threads: as
// WriteCallback.
class ReplacementWrite final : public WriteCallback {
 public:
  // How the members get the file.
  enum class Way {
    kAside,   // it is local, and no earlier entry refers to it
    kPieces,  // through the log: a restart may replay the pieces into the file
  };

  // `set_aside` must outlive *this. `ended` is called before `callback`.
  ReplacementWrite(snapshot::SetAside& set_aside, const command::Replacement& replacement, Way way,
                   std::function<void()> ended, std::unique_ptr<WriteCallback> callback)
      : set_aside_(set_aside),
        replacement_(replacement),
        way_(way),
        ended_(std::move(ended)),
        write_(std::move(callback)) {}

  void applied(raft::Index index, std::vector<command::RequestResult> results) override {
    set_aside_.settled(replacement_.file);
    ended_();
    write_->applied(index, std::move(results));
  }
  void failed(const Status& why) override {
    if (why.code() != Code::kUnknown) drop();
    ended_();
    write_->failed(why);
  }

 private:
  void drop() {
    if (way_ == Way::kPieces) return set_aside_.let_go(replacement_.file);
    set_aside_.settled(replacement_.file);
  }

  snapshot::SetAside& set_aside_;
  const command::Replacement replacement_;
  const Way way_;
  const std::function<void()> ended_;
  const std::unique_ptr<WriteCallback> write_;
};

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
  // `replacement`. From any thread, and blocks. Failure: as DataDirectory::replace_database().
  void replace(const std::string& path, bool has_other_members,
               std::unique_ptr<WriteCallback> callback, command::Replacement replacement = {},
               sqlite::CheckDepth depth = sqlite::CheckDepth::kIndexes);

  // On the leader, cancels a file that this or an earlier leader began to send and did not finish
  // or cancel. Otherwise members would keep its pieces, and could not be sent snapshots. Runs on
  // the apply thread, with the file's applied part.
  void give_up_orphan(const std::optional<snapshot::IncomingFile>& incoming);

 private:
  void put(const command::Replacement& replacement, ReplacementWrite::Way way,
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
