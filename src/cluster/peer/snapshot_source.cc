#include "cluster/peer/snapshot_source.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/peer/peer_protocol.h"
#include "common/base/log.h"
#include "common/base/random.h"
#include "storage/dedup/outcome_journal.h"
#include "storage/raft/members.h"

namespace rqlite::peer {
namespace {

using namespace std::chrono_literals;

// A repeated failure is logged again after this time.
constexpr auto kRepeatRefusalAfter = 10min;

Status gone() { return {Code::kUnavailable, "this snapshot is not held any more"}; }

Status damaged() { return {Code::kUnavailable, "the database of the leader is corrupt"}; }

}  // namespace

void SnapshotSource::announced(raft::RaftId to, bool sent) {
  if (!sent) return content_.report_snapshot(to, false);
  MutexLock lock(mutex_);
  Transfer& transfer = transfers_[to];
  transfer.used = clock_.now();
}

void SnapshotSource::offer(raft::RaftId to, OnOffer then) {
  // A snapshot that another member is fetching may serve this one too.
  std::shared_ptr<Files> shared;
  bool closed = false;
  {
    MutexLock lock(mutex_);
    closed = closed_;
    if (!closed) transfers_[to].waits = true;
    for (const auto& [other, transfer] : transfers_) {
      if (!transfer.content) continue;
      const snapshot::SnapshotRecord& record = transfer.content->main->record();
      if (raft::decode_members(record.conf_state).contains(to)) shared = transfer.content;
    }
  }
  if (closed) return then(gone());
  if (content_.is_damaged()) return refuse(to, damaged(), then);
  if (shared) return offer_content(to, std::move(shared), then);
  content_.freeze(options_.patience, [this, to, then = std::move(then)](
                                         Result<std::unique_ptr<snapshot::FrozenMain>> main) {
    if (!main.ok()) return refuse(to, main.error(), then);
    frozen(to, std::move(*main), then);
  });
}

void SnapshotSource::refuse(raft::RaftId to, const Status& why, const OnOffer& then) {
  {
    MutexLock lock(mutex_);
    if (const auto found = transfers_.find(to); found != transfers_.end()) {
      found->second.waits = false;
      found->second.used = clock_.now();
    }
  }
  then(why);
}

void SnapshotSource::frozen(raft::RaftId to, std::unique_ptr<snapshot::FrozenMain> main,
                            const OnOffer& then) {
  const snapshot::SnapshotRecord& record = main->record();
  auto content = std::make_shared<Files>();
  if (record.state.journal.sequence != 0) {
    Result<std::unique_ptr<File>> journal = content_.open_journal(record.state.journal);
    if (!journal.ok()) return refuse(to, journal.error(), then);
    content->journal = std::move(*journal);
  }
  content->main = std::move(main);
  offer_content(to, std::move(content), then);
}

void SnapshotSource::offer_content(raft::RaftId to, std::shared_ptr<Files> content,
                                   const OnOffer& then) {
  SnapshotOffer offer;
  offer.record = content->main->record();
  const Result<std::uint64_t> size = content->main->size();
  if (!size.ok()) return refuse(to, size.error(), then);
  offer.main_bytes = *size;
  offer.wants_packing = options_.packs;
  offer.id = random_from_system();
  // The member will need the log entries after the snapshot.
  content_.keep_log_after(to, offer.record.index);
  bool closed = false;
  bool is_news = false;
  {
    MutexLock lock(mutex_);
    closed = closed_;
    if (!closed) transfers_[to] = {offer.id, clock_.now(), false, std::move(content)};
    is_news = !is_failing(to);
  }
  if (closed) return then(gone());
  if (is_news) {
    log("snapshot", "sending the snapshot at {}, {} bytes, to {}", offer.record.index.to_string(),
        offer.main_bytes, content_.name_of(to));
  }
  then(std::move(offer));
}

void SnapshotSource::part(std::uint64_t id, SnapshotFile file, std::uint64_t offset, bool packed,
                          OnPart then) {
  std::shared_ptr<Files> content;
  {
    MutexLock lock(mutex_);
    for (auto& [to, transfer] : transfers_) {
      if (transfer.id != id || !transfer.content) continue;
      transfer.used = clock_.now();
      content = transfer.content;
    }
  }
  if (!content) return then(gone());
  if (content_.is_damaged()) return then(damaged());
  reader_.post(
      [this, content = std::move(content), file, offset, packed, then = std::move(then)]() mutable {
        Result<Bytes> bytes = read(*content, file, offset);
        content.reset();  // so that the file is free once the last part is sent
        if (!bytes.ok()) return then(std::move(bytes));
        const std::size_t size = bytes->size();
        Bytes part = encode_part(*std::move(bytes));
        if (packed) part = pack(part);
        keep_pace(size, part.size());
        then(std::move(part));
      });
}

Result<Bytes> SnapshotSource::read(Files& content, SnapshotFile file, std::uint64_t offset) {
  Bytes bytes(kPartBytes, '\0');
  Result<std::size_t> got = std::size_t{0};
  const snapshot::ReplicatedState& state = content.main->record().state;
  const auto shorten_to = [&bytes, offset](std::uint64_t size) {
    bytes.resize(std::min<std::uint64_t>(bytes.size(), size - std::min(size, offset)));
    return !bytes.empty();
  };
  switch (file) {
    case SnapshotFile::kMain:
      got = content.main->read(offset, bytes.data(), bytes.size());
      break;
    case SnapshotFile::kOutcomes:
      if (!content.journal || !shorten_to(state.journal.bytes)) return Bytes();
      got = content.journal->read(offset, bytes.data(), bytes.size());
      break;
    case SnapshotFile::kIncoming:
      if (!state.incoming || !shorten_to(state.incoming->bytes)) return Bytes();
      got = content_.read_incoming(state.incoming->file, offset, bytes.data(), bytes.size());
      break;
  }
  if (!got.ok()) return got.error();
  bytes.resize(*got);
  return bytes;
}

void SnapshotSource::keep_pace(std::size_t bytes, std::size_t sent) {
  MutexLock lock(mutex_);
  counts_.bytes += sent;
  const auto takes = std::chrono::nanoseconds(static_cast<std::int64_t>(
      1e9 * static_cast<double>(bytes) / static_cast<double>(options_.bytes_per_second)));
  const TimePoint due = std::max(next_part_, clock_.now());
  next_part_ = due + takes;
  while (!closed_ && clock_.now() < due) clock_.wait_until(closing_, mutex_, due);
}

void SnapshotSource::done(raft::RaftId to, std::uint64_t id, bool arrived, const std::string& why) {
  end(to, arrived, why, [id](const Transfer& transfer) { return id == 0 || id == transfer.id; });
}

void SnapshotSource::end(raft::RaftId to, bool arrived, const std::string& why,
                         const std::function<bool(const Transfer&)>& counts) {
  Transfer ended;
  bool is_news = false;
  {
    MutexLock lock(mutex_);
    const auto found = transfers_.find(to);
    if (found == transfers_.end() || !counts(found->second)) return;
    ended = std::move(found->second);
    transfers_.erase(found);
    (arrived ? counts_.arrived : counts_.failed)++;
    is_news = !arrived && !is_failing(to);
    if (arrived) said_to_fail_.erase(to);
    if (is_news) said_to_fail_[to] = clock_.now();
  }
  if (is_news && content_.is_member(to)) {
    log("snapshot", "the snapshot did not arrive at {}, sending it again{}{}", content_.name_of(to),
        why.empty() ? "" : ": ", why);
  }
  content_.report_snapshot(to, arrived);
}

bool SnapshotSource::is_failing(raft::RaftId to) {
  const auto said = said_to_fail_.find(to);
  return said != said_to_fail_.end() && clock_.now() - said->second < kRepeatRefusalAfter;
}

void SnapshotSource::expire() {
  const auto is_silent = [this](const Transfer& transfer) {
    return !transfer.waits && clock_.now() - transfer.used > options_.silence_max;
  };
  std::vector<raft::RaftId> all;
  {
    MutexLock lock(mutex_);
    for (const auto& [to, transfer] : transfers_) all.push_back(to);
  }
  // Other members may wait for the snapshot that is held for a former one.
  for (const raft::RaftId to : all) {
    if (!content_.is_member(to)) end(to, false, "", [](const Transfer&) { return true; });
  }
  for (const raft::RaftId to : all) {
    end(to, false, "it does not fetch it", is_silent);
  }
}

void SnapshotSource::close() {
  std::map<raft::RaftId, Transfer> ended;
  {
    MutexLock lock(mutex_);
    closed_ = true;
    ended = std::exchange(transfers_, {});
  }
  closing_.notify_all();
}

SnapshotSource::Report SnapshotSource::report() {
  MutexLock lock(mutex_);
  Report report = counts_;
  report.running = transfers_.size();
  return report;
}

}  // namespace rqlite::peer
