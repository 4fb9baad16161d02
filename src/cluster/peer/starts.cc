#include "cluster/peer/starts.h"

#include <fmt/format.h>

#include <utility>

#include "common/base/advice.h"
#include "common/base/text.h"

namespace rqlite::peer {
void StartHistory::add(Start start) {
  count++;
  latest.push_back(start);
  if (latest.size() > kLatestMax) latest.erase(latest.begin());
}

std::string to_text(const StartHistory& history) {
  std::string text = fmt::format("{:x}:", history.count);
  for (const StartHistory::Start& each : history.latest) {
    text += fmt::format("{:x}-{:x},", each.id, each.log_end.value());
  }
  return text;
}

std::optional<StartHistory> start_history_of(std::string_view text) {
  StartHistory history;
  if (!take_integer(text, history.count, ':', 16)) return std::nullopt;
  while (!text.empty() && history.latest.size() < StartHistory::kLatestMax) {
    StartHistory::Start& start = history.latest.emplace_back();
    std::uint64_t end = 0;
    if (!take_integer(text, start.id, '-', 16) || !take_integer(text, end, ',', 16))
      return std::nullopt;
    start.log_end = raft::Index(end);
  }
  if (!text.empty() || history.latest.empty() || history.latest.size() > history.count) {
    return std::nullopt;
  }
  return history;
}

bool has_gone_on(const StartHistory& history, const SeenStart& seen, const OnlyVoter& voter) {
  if (seen.count > history.count) return false;
  const std::uint64_t later = history.count - seen.count;
  if (later >= history.latest.size()) return true;  // as far as is known
  const std::size_t at = history.latest.size() - 1 - static_cast<std::size_t>(later);
  if (history.latest[at].id != seen.id) return false;
  if (later == 0) return true;
  // A copy that was made while the node ran has the same start, and lacks what came after it.
  const raft::Index end = history.latest[at + 1].log_end;
  return end < voter.since || end >= voter.committed;
}

Status Starts::begin(FileSystem& files, std::string path, const std::string& cluster_id,
                     StartHistory::Start start) {
  files_ = &files;
  path_ = std::move(path);
  const auto record = [&]() -> Status {
    const Result<bool> exists = files.exists(path_);
    if (!exists.ok()) return exists.error();
    const Result<Bytes> text = *exists ? files.read_file(path_) : Result<Bytes>(Bytes());
    if (!text.ok()) return text.error();
    Bytes changed;
    StartHistory before;
    {
      MutexLock lock(mutex_);
      decode(*text);
      if (!cluster_id_.empty() && cluster_id_ != cluster_id) {
        own_ = {};
        seen_.clear();
      }
      cluster_id_ = cluster_id;
      before = own_;
      own_.add(start);
      changed = encode();
    }
    Status status = files.replace_file(path_, changed);
    // Members would look for a start that they have seen, and that the next one has forgotten.
    MutexLock lock(mutex_);
    if (!status.ok()) own_ = std::move(before);
    return status;
  };
  Status status = record();
  has_begun_ = true;
  return status;
}

std::string Starts::own() {
  MutexLock lock(mutex_);
  return own_.latest.empty() ? std::string() : to_text(own_);
}

Status Starts::meet(raft::RaftId member, std::string_view text,
                    const std::optional<OnlyVoter>& voter) {
  if (text.empty()) return {};
  const std::optional<StartHistory> history = start_history_of(text);
  if (!history) return {Code::kInvalid, "the node's starts cannot be read"};
  const SeenStart last{history->count, history->latest.back().id};
  MutexLock lock(mutex_);
  const auto seen = seen_.find(member);
  if (seen != seen_.end() && voter && !has_gone_on(*history, seen->second, *voter)) {
    return {
        Code::kInvalid,
        "the only voter was started with an older copy of its data directory, or with a copy of "
        "it from elsewhere, which does not have what this read-only node has. Start it with its "
        "latest data. If that is lost, start the read-only node with an empty data directory "
        "and -join. " +
            std::string(kKeepQueueAdvice)};
  }
  if (seen != seen_.end() && seen->second == last) return {};
  seen_[member] = last;
  changes_++;
  return {};
}

bool Starts::is_saved() {
  MutexLock lock(mutex_);
  return saved_changes_ == changes_;
}

Status Starts::save(const std::string& cluster_id) {
  MutexLock file(file_mutex_);
  Bytes text;
  std::uint64_t changes = 0;
  {
    MutexLock lock(mutex_);
    // A node meets members before it has joined their cluster.
    if (!seen_.empty() && cluster_id_.empty() && !cluster_id.empty()) changes_++;
    if (saved_changes_ == changes_) return {};
    if (!cluster_id.empty()) cluster_id_ = cluster_id;
    changes = changes_;
    text = encode();
  }
  RETURN_IF_ERROR(files_->replace_file(path_, text));
  MutexLock lock(mutex_);
  saved_changes_ = changes;
  return {};
}

Bytes Starts::encode() const {
  Bytes text = cluster_id_ + "\n" + to_text(own_) + "\n";
  for (const auto& [member, seen] : seen_) {
    text += fmt::format("{:x} {:x} {:x}\n", member.value(), seen.count, seen.id);
  }
  return text;
}

void Starts::decode(BytesView text) {
  if (text.empty()) return;
  cluster_id_ = take_until(text, '\n');
  own_ = start_history_of(take_until(text, '\n')).value_or(StartHistory());
  while (!text.empty()) {
    std::uint64_t member = 0;
    SeenStart seen;
    if (!take_integer(text, member, ' ', 16) || !take_integer(text, seen.count, ' ', 16) ||
        !take_integer(text, seen.id, '\n', 16)) {
      return;
    }
    seen_.emplace(member, seen);
  }
}

}  // namespace rqlite::peer
