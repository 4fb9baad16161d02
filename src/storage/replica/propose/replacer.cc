#include "storage/replica/propose/replacer.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "storage/replica/write.h"

namespace rqlite::replica {
namespace {

// How often to try to cancel an orphaned file.
constexpr std::chrono::seconds kGiveUpEvery{1};

}  // namespace

void release_file(snapshot::SetAside& set_aside, std::uint64_t file, bool has_pieces,
                  const Status& outcome) {
  if (outcome.code() == Code::kUnknown) return;
  has_pieces && !outcome.ok() ? set_aside.let_go(file) : set_aside.settled(file);
}

FileSender::FileSender(FileSystem& files, std::string path, const command::Replacement& file,
                       Propose propose)
    : files_(files), path_(std::move(path)), file_(file), propose_(std::move(propose)) {}

Status FileSender::run() {
  Status status;
  {
    Result<std::unique_ptr<File>> opened = files_.open(path_, FileSystem::Open::kReadOnly);
    if (!opened.ok()) return opened.error();
    for (std::uint64_t at = 0; status.ok() && at < file_.bytes; at += kPieceBytes) {
      status = wait_until_left(kOnTheirWayMax - 1);
      if (status.ok()) status = send(**opened, at);
    }
  }
  if (const Status all = wait_until_left(0); status.ok()) status = all;
  if (status.ok()) return {};

  // Tell the members to drop the pieces. If that fails too, the next leader's first entry or the
  // next file does it.
  propose_({.file = file_.file, .offset = 0, .bytes = {}}, begin_one());
  (void)wait_until_left(0);
  // The database is unchanged for certain: only the entry after the pieces would have replaced it.
  const Code code = status.code() == Code::kUnknown ? Code::kUnavailable : status.code();
  return Status(code, status.text()).with_context("the database was not loaded");
}

Status FileSender::send(File& file, std::uint64_t offset) {
  Bytes bytes(std::min<std::uint64_t>(kPieceBytes, file_.bytes - offset), '\0');
  const Result<std::size_t> got = file.read(offset, bytes.data(), bytes.size());
  if (!got.ok()) return got.error();
  if (*got != bytes.size()) return {Code::kFailed, path_ + " is shorter than it was"};
  propose_({file_.file, offset, bytes}, begin_one());
  return {};
}

std::unique_ptr<WriteCallback> FileSender::begin_one() {
  MutexLock lock(mutex_);
  on_their_way_++;
  return on_done([this](const Status& status) { ended(status); });
}

void FileSender::ended(const Status& status) {
  MutexLock lock(mutex_);
  on_their_way_--;
  if (failed_.ok()) failed_ = status;
  changed_.notify_one();  // under the lock: run() may return and destroy this once it is free
}

Status FileSender::wait_until_left(int count) {
  MutexLock lock(mutex_);
  // After a failure, still wait for all pieces in flight.
  while (on_their_way_ > count && (count == 0 || failed_.ok())) changed_.wait(mutex_);
  return failed_;
}

void Replacer::replace(const std::string& path, std::uint32_t level, bool has_other_members,
                       std::unique_ptr<WriteCallback> callback, command::Replacement replacement,
                       sqlite::CheckDepth depth) {
  if (Status taken = set_aside_.take(path, level, replacement, depth); !taken.ok())
    return callback->failed(taken);
  if (!has_other_members) return put(replacement, /*has_pieces=*/false, std::move(callback));
  // The log carries one file at a time; a second one would cancel the first.
  Status sent(Code::kUnavailable, "another database is being loaded");
  const bool is_alone = !is_sending_.exchange(true);
  if (is_alone) sent = send_to_members(replacement);
  if (!sent.ok()) {
    set_aside_.let_go(replacement.file);
    if (is_alone) is_sending_ = false;
    return callback->failed(sent);
  }
  put(replacement, /*has_pieces=*/true, std::move(callback));
}

void Replacer::put(const command::Replacement& replacement, bool has_pieces,
                   std::unique_ptr<WriteCallback> callback) {
  auto ended = [this, has_pieces, file = replacement.file,
                callback = std::move(callback)](Result<Applied> outcome) {
    release_file(set_aside_, file, has_pieces, outcome.status());
    if (has_pieces) is_sending_ = false;
    callback->report(std::move(outcome));
  };
  log_.put(replacement, on_outcome(std::move(ended)));
}

Status Replacer::send_to_members(const command::Replacement& replacement) {
  FileSender sender(files_, paths_.set_aside(replacement.file), replacement,
                    [this](const command::Piece& piece, std::unique_ptr<WriteCallback> callback) {
                      log_.put(piece, std::move(callback));
                    });
  return sender.run();
}

void Replacer::give_up_orphan(const std::optional<snapshot::IncomingFile>& incoming) {
  if (!incoming || is_sending_) return;
  const TimePoint now = clock_.now();
  if (now < next_give_up_) return;
  next_give_up_ = later(now, kGiveUpEvery);
  log_.put(command::Piece{incoming->file, 0, {}}, on_done([](const Status&) {}));
}

}  // namespace rqlite::replica
