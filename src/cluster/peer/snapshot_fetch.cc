#include "cluster/peer/snapshot_fetch.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "cluster/peer/peer_protocol.h"
#include "common/base/disk_space.h"
#include "common/base/file_system.h"
#include "common/base/log.h"
#include "common/base/pause.h"
#include "storage/dedup/outcome_journal.h"
#include "storage/raft/members.h"
#include "storage/raft/message.h"

namespace rqlite::peer {
namespace {

using namespace std::chrono_literals;

// The sender may have to finish a snapshot first.
constexpr Nanos kOfferTimeout = 30s;
// Less than the sender's patience, so that a lost part is requested again in time.
constexpr Nanos kPartTimeout = 4s;
// How often the same part may arrive damaged.
constexpr int kDamagedMax = 5;
// Including the checksum.
constexpr std::size_t kPartBytesMax = kPartBytes + 64;
constexpr std::size_t kPartAnswerBytesMax = kPartBytes + (1 << 20);
// The file is synced in pieces, so that the log's own syncs get their turn.
constexpr std::uint64_t kSyncBytes = 32 << 20;
// A repeated failure is logged again after this time.
constexpr auto kRepeatFailureAfter = 10min;
constexpr auto kLogProgressEvery = 5s;

bool is_same(const Status& one, const Status& other) {
  // The text contains the free space, which changes all the time.
  if (one.code() == Code::kDiskFull) return other.code() == Code::kDiskFull;
  return one.text() == other.text();
}

}  // namespace

void SnapshotFetch::begin(Contact from, Bytes message) {
  Transfer transfer{0, std::move(from), std::move(message)};
  net::CallHandle asking;
  {
    MutexLock lock(mutex_);
    if (closed_) return;
    transfer.number = ++newest_;
    newest_from_ = transfer.from.id;
    asking = asking_;
  }
  asking.give_up();
  pause_.change([] {});
  worker_.post([this, transfer = std::move(transfer)] { run(transfer); });
}

void SnapshotFetch::close() {
  net::CallHandle asking;
  {
    MutexLock lock(mutex_);
    newest_++;
    closed_ = true;
    asking = asking_;
  }
  asking.give_up();
  pause_.change([] {});
  worker_.finish();
}

bool SnapshotFetch::is_current(const Transfer& transfer) {
  MutexLock lock(mutex_);
  return transfer.number == newest_;
}

Status SnapshotFetch::given_up() {
  MutexLock lock(mutex_);
  return {Code::kUnavailable, closed_ ? "shutting down" : "another one has been announced"};
}

bool SnapshotFetch::rest(const Transfer& transfer, Nanos time) {
  return !pause_.wait([&] { return !is_current(transfer); }, later(clock_.now(), time));
}

void SnapshotFetch::run(Transfer transfer) {
  if (!is_current(transfer)) return;
  running_ = true;
  const Status status = fetch(transfer);
  running_ = false;
  (status.ok() ? arrived_ : failed_)++;
  if (status.code() == Code::kDiskFull) {
    say(transfer, status);
    // Before the pause: the sender makes no checkpoint until it hears, and may be short of space
    // too.
    tell_sender(transfer, status);
    const auto is_closed = [this] {
      MutexLock lock(mutex_);
      return closed_;
    };
    (void)pause_.wait(is_closed, later(clock_.now(), options_.pause_after_failure));
    return;
  }
  if (!status.ok()) {
    say(transfer, status);
    // The cause may last.
    (void)rest(transfer, options_.pause_after_failure);
    MutexLock lock(mutex_);
    if (closed_ || (transfer.number != newest_ && newest_from_ == transfer.from.id)) return;
  }
  tell_sender(transfer, status);
}

void SnapshotFetch::say(const Transfer& transfer, const Status& status) {
  const TimePoint now = clock_.now();
  if (said_ && is_same(said_->failure, status) && now - said_->at < kRepeatFailureAfter) return;
  said_ = {status, now};
  log("snapshot", "the snapshot from {} did not arrive: {}", transfer.from.address, status.text());
}

Status SnapshotFetch::fetch(Transfer& transfer) {
  RETURN_IF_ERROR(fetch_offer(transfer));
  const SnapshotOffer& offer = transfer.offer;
  if (!said_) {
    log("snapshot", "fetching the snapshot at {}, {} bytes, from {}",
        offer.record.index.to_string(), offer.main_bytes, transfer.from.address);
  }

  snapshot::ReceivedSnapshot received{offer.record, {}, {}, {}};
  if (Status status = fetch_files(transfer, received); !status.ok()) {
    for (const auto& file : {received.file, received.incoming}) {
      if (file) to_.discard_aside(*file);
    }
    return status;
  }
  const Awaited<bool> begins;
  to_.install(std::move(received), transfer.message, begins.taker());
  if (!begins.get()) {
    return {Code::kUnavailable, "this node has come further by itself"};
  }
  said_.reset();
  log("snapshot", "this node continues from the snapshot at {}", offer.record.index.to_string());
  return {};
}

Status SnapshotFetch::fetch_files(const Transfer& transfer, snapshot::ReceivedSnapshot& received) {
  const SnapshotOffer& offer = transfer.offer;
  const Result<Bytes> outcomes = fetch_outcomes(transfer);
  if (!outcomes.ok()) return outcomes.error();
  const bool whole = dedup::OutcomeJournal::read_records(
      *outcomes, offer.record.state.journal,
      [&](dedup::OutcomeRecord each) { received.kept.push_back(std::move(each)); });
  if (!whole && offer.record.state.journal.sequence != 0) {
    return {Code::kInvalid, "the deduplication state is corrupt"};
  }

  const std::string main = to_.new_aside(received.file.emplace());
  received.file->bytes = offer.main_bytes;
  RETURN_IF_ERROR(check_room(offer, main));
  RETURN_IF_ERROR(fetch_file(transfer, SnapshotFile::kMain, offer.main_bytes, main));
  if (!offer.record.state.incoming) return {};
  const std::string incoming = to_.new_aside(received.incoming.emplace());
  received.incoming->bytes = offer.record.state.incoming->bytes;
  return fetch_file(transfer, SnapshotFile::kIncoming, received.incoming->bytes, incoming);
}

Status SnapshotFetch::fetch_offer(Transfer& transfer) {
  const std::optional<raft::MessageContent> announced = raft::peek_message(transfer.message);
  if (!announced || !announced->snapshot) {
    return {Code::kInvalid, "what announced the snapshot cannot be read"};
  }
  const Result<net::ClientResponse> answer =
      ask(transfer, std::string(kSnapshotPath) + "?incoming=1", kOfferTimeout);
  if (!is_current(transfer)) return given_up();
  if (!answer.ok()) return answer.error();
  if (answer->status != 200) return failure_of(answer->status, answer->headers, answer->body);
  std::optional<SnapshotOffer> offer = decode_snapshot_offer(answer->body);
  if (!offer) return {Code::kInvalid, "the offer of the snapshot cannot be read"};
  transfer.offer = std::move(*offer);
  if (!raft::decode_members(transfer.offer.record.conf_state).contains(to_.raft_id())) {
    return {Code::kInvalid, "this node is not a member in the snapshot"};
  }
  return {};
}

Status SnapshotFetch::check_room(const SnapshotOffer& offer, const std::string& path) {
  const snapshot::ReplicatedState& state = offer.record.state;
  // The request outcomes are written later, when a failure could not be undone.
  const std::uint64_t needed =
      offer.main_bytes + state.journal.bytes + (state.incoming ? state.incoming->bytes : 0);
  // The node is of no use without it, so it leaves no margin.
  return DiskSpace(to_.files(), parent_directory(path))
      .may_take(DiskSpace::Use::kLog, needed, "the snapshot");
}

Status SnapshotFetch::fetch_file(const Transfer& transfer, SnapshotFile which, std::uint64_t size,
                                 const std::string& path) {
  FileSystem& files = to_.files();
  Result<std::unique_ptr<File>> file = files.open(path, FileSystem::Open::kCreateOrTruncate);
  if (!file.ok()) return file.error();
  std::uint64_t synced = 0;
  TimePoint next_progress = later(clock_.now(), kLogProgressEvery);
  for (std::uint64_t at = 0; at < size;) {
    const Result<Bytes> part = fetch_part(transfer, which, at);
    if (!part.ok()) return part.error();
    if (part->empty() || part->size() > size - at) {
      return {Code::kInvalid, "a file of the snapshot is not as long as was said"};
    }
    RETURN_IF_ERROR((*file)->write(at, *part));
    at += part->size();
    if (clock_.now() >= next_progress && at < size) {
      log("snapshot", "fetched {} of {} from {}", format_bytes(at), format_bytes(size),
          transfer.from.address);
      next_progress = later(clock_.now(), kLogProgressEvery);
    }
    if (at - synced < kSyncBytes) continue;
    RETURN_IF_ERROR((*file)->sync_data());
    synced = at;
  }
  RETURN_IF_ERROR((*file)->sync_data());
  return files.sync_directory(parent_directory(path));
}

Result<Bytes> SnapshotFetch::fetch_outcomes(const Transfer& transfer) {
  Bytes outcomes;
  while (outcomes.size() < transfer.offer.record.state.journal.bytes) {
    const Result<Bytes> part = fetch_part(transfer, SnapshotFile::kOutcomes, outcomes.size());
    if (!part.ok()) return part.error();
    if (part->empty()) return Status(Code::kInvalid, "the deduplication state is truncated");
    outcomes += *part;
  }
  return outcomes;
}

Result<Bytes> SnapshotFetch::fetch_part(const Transfer& transfer, SnapshotFile file,
                                        std::uint64_t offset) {
  const bool packed = options_.packs || transfer.offer.wants_packing;
  const std::string target = std::string(kPartPath) + "?id=" + std::to_string(transfer.offer.id) +
                             "&file=" + std::to_string(static_cast<std::uint64_t>(file)) +
                             "&offset=" + std::to_string(offset) + (packed ? "&packed=1" : "");
  const TimePoint deadline = later(clock_.now(), options_.patience);
  for (int damaged = 0;;) {
    Result<net::ClientResponse> answer = ask(transfer, target, kPartTimeout);
    if (!is_current(transfer)) return given_up();
    if (answer.ok()) {
      // The sender has dropped the snapshot, or cannot read it: a retry does not help.
      if (answer->status != 200) return failure_of(answer->status, answer->headers, answer->body);
      bytes_ += answer->body.size();
      std::optional<Bytes> part = packed ? unpack(answer->body, kPartBytesMax)
                                         : std::optional<Bytes>(std::move(answer->body));
      if (part) part = decode_part(std::move(*part));
      if (part) return std::move(*part);
      if (++damaged == kDamagedMax) return Status(Code::kInvalid, "a part arrived corrupt");
    } else if (clock_.now() >= deadline) {
      return answer.error();
    }
    if (!rest(transfer, options_.try_again)) return given_up();
  }
}

net::Call SnapshotFetch::call_to(const Contact& contact, const std::string& target) {
  return {.address = contact.address,
          .target = target,
          .headers = {{std::string(kClusterHeader), contact.pass},
                      {std::string(kFromHeader), to_text(to_.raft_id())},
                      {std::string(kToHeader), to_text(contact.id)}}};
}

Result<net::ClientResponse> SnapshotFetch::ask(const Transfer& transfer, const std::string& target,
                                               Nanos timeout) {
  net::Call call = call_to(transfer.from, target);
  call.timeout = timeout;
  call.connect_timeout = timeout;
  const Awaited<net::CallResult> answer;
  const net::CallHandle handle =
      client_.fetch(std::move(call), kPartAnswerBytesMax, answer.taker());
  bool current = false;
  {
    MutexLock lock(mutex_);
    current = transfer.number == newest_;
    if (current) asking_ = handle;
  }
  if (!current) handle.give_up();
  net::CallResult result = answer.get();
  MutexLock lock(mutex_);
  asking_ = {};
  return std::move(result.response);
}

// Does not wait for a response: if the message is lost, the sender runs into its timeout.
void SnapshotFetch::tell_sender(const Transfer& transfer, const Status& status) {
  net::Call call = call_to(transfer.from, std::string(kSnapshotDonePath) +
                                              "?arrived=" + (status.ok() ? "1" : "0") +
                                              "&id=" + std::to_string(transfer.offer.id));
  call.method = "POST";
  call.body = status.text();
  call.timeout = kPartTimeout;
  client_.fetch(std::move(call), kPartAnswerBytesMax, [](const net::CallResult&) {});
}

}  // namespace rqlite::peer
