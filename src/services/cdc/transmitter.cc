#include "services/cdc/transmitter.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/base/json_text.h"
#include "common/base/log.h"
#include "storage/sqlite/changes/change_capture.h"

namespace rqlite::cdc {
namespace {

using namespace std::chrono_literals;

// After a failure of this node's disk, and until members are asked again.
constexpr auto kRetryAfter = 1s;
constexpr auto kComplaintInterval = 1min;
// Members often need a moment to reach each other after a leader change.
constexpr auto kNoticeAfter = 5s;
// After the receiver refused a request as too large. A larger one costs a refused request, if the
// limit is still there.
constexpr auto kGrowthInterval = 1min;

}  // namespace

TimePoint Transmitter::run(bool leads) {
  const TimePoint now = deps_.clock.now();
  if (leads != was_leader_) {
    was_leader_ = leads;
    batch_.clear();
    failures_ = 0;
    passed_ = {};
    part_ = {};
    next_try_ = next_announcement_ = now;
    next_complaint_ = now + kComplaintInterval;
    await_nothing();
  }
  Status status = deps_.queue.forget_delivered();
  const bool is_due = now >= next_try_ || deps_.queue.length() >= wakes_at_;
  if (leads && status.ok() && is_due) status = work(now);
  if (!status.ok()) {
    log("cdc-service", "the queue of changes cannot be used: {}", status.text());
    next_try_ = now + kRetryAfter;
    return next_try_;
  }
  if (!leads) return TimePoint::max();
  if (now >= next_announcement_) {
    const OtherMembers::Progress now_at = progress();
    if (now_at != OtherMembers::Progress()) deps_.members.announce(now_at);
    next_announcement_ = now + config_.watermark_interval;
  }
  return std::min(next_try_, next_announcement_);
}

OtherMembers::Progress Transmitter::progress() const {
  const QueueState state = deps_.queue.state();
  const raft::Index sent = this->sent().index;
  const bool all = state.last <= sent && (state.gaps.empty() || state.gaps.back().to <= sent);
  return {state.delivered, all ? std::max(state.seen, sent) : sent};
}

Position Transmitter::sent() const {
  return {std::max(deps_.queue.state().delivered, passed_), part_.part, part_.rows};
}

std::optional<Gap> Transmitter::awaited() {
  MutexLock lock(mutex_);
  return awaited_;
}

void Transmitter::await_nothing() {
  MutexLock lock(mutex_);
  awaited_.reset();
}

void Transmitter::await(const Gap& gap) {
  const TimePoint now = deps_.clock.now();
  next_try_ = now + kRetryAfter;
  wakes_at_ = UINT64_MAX;
  {
    MutexLock lock(mutex_);
    if (!std::exchange(awaited_, gap)) next_notice_ = now + kNoticeAfter;
  }
  if (now < next_notice_) return;
  next_notice_ = now + kComplaintInterval;
  log("cdc-service",
      "no changes are sent: those of the entries {} to {} may be only on a voter that does not "
      "answer. Start it, or remove it from the cluster to go on without them",
      gap.after.next().value(), gap.to.value());
}

Status Transmitter::work(TimePoint now) {
  if (batch_.empty()) RETURN_IF_ERROR(take_batch(now));
  if (!batch_.empty()) send(now);
  return {};
}

Status Transmitter::take_batch(TimePoint now) {
  const QueueState state = deps_.queue.state();
  const Position sent = this->sent();
  raft::Index to(UINT64_MAX);
  for (const Gap& gap : state.gaps) {
    if (gap.to <= sent.index) continue;
    if (gap.after <= sent.index) return take_missed(gap);
    to = gap.after;
    break;
  }
  await_nothing();
  Result<ChangeQueue::Reading> next = deps_.queue.read(sent, to, config_.batch_size, bytes_max_);
  if (!next.ok()) return next.error();
  std::vector<Change>& changes = next->changes;
  if (changes.empty()) {
    // Everything before a gap is sent.
    if (to < raft::Index(UINT64_MAX)) passed_ = to;
    wakes_at_ = 1;
    next_try_ = to < raft::Index(UINT64_MAX) ? now : TimePoint::max();
    return {};
  }
  // Not by the change's own time, because the time of day may jump.
  if (std::exchange(seen_, changes.front().index) != changes.front().index) seen_at_ = now;
  if (!next->is_full && changes.size() < config_.batch_size && changes.front().first_row == 0 &&
      now < seen_at_ + config_.batch_delay) {
    wakes_at_ = config_.batch_size;
    next_try_ = seen_at_ + config_.batch_delay;
    return {};
  }
  batch_ = std::move(changes);
  shorten_batch();
  return {};
}

Status Transmitter::take_missed(const Gap& gap) {
  const Position sent = this->sent();
  const raft::Index after = sent.index;
  OtherMembers::Answers answers = deps_.members.ask(sent);
  // One that has only a part of the next entry's rows at once still helps.
  const auto best = std::ranges::max_element(answers.changes, {}, [](const MissedChanges& each) {
    return std::pair(std::max(each.until, each.delivered), !each.changes.empty());
  });
  const bool helps = best != answers.changes.end() &&
                     (std::max(best->until, best->delivered) > after || !best->changes.empty());
  if (!helps && !answers.all) {
    await({after, gap.to});
    return {};
  }
  await_nothing();
  if (!helps) {
    log("cdc-service",
        "no member has captured the changes of the entries {} to {}: they were made before capture "
        "started, or the members that had them are gone",
        after.next().value(), gap.to.value());
    passed_ = gap.to;
    return {};
  }
  if (best->delivered > after) {
    deps_.queue.deliver(best->delivered);
    return {};
  }
  std::erase_if(best->changes, [&](Change& change) {
    return change.index > gap.to || !remove_sent(change, sent);
  });
  batch_ = std::move(best->changes);
  if (batch_.empty()) passed_ = std::min(best->until, gap.to);
  shorten_batch();
  return {};
}

std::size_t Transmitter::batch_bytes() const {
  std::size_t bytes = 0;
  for (const Change& change : batch_) bytes += change.rows.size();
  return bytes;
}

void Transmitter::shorten_batch() {
  for (std::size_t bytes = batch_bytes(); batch_.size() > 1 && bytes > bytes_max_;) {
    bytes -= batch_.back().rows.size();
    batch_.pop_back();
  }
  // An entry that is not here as a whole may fit into the next request.
  while (!batch_.empty() && batch_.back().continues &&
         batch_.back().index != batch_.front().index) {
    batch_.pop_back();
  }
  if (batch_.empty()) return;
  Bytes& rows = batch_.front().rows;
  const std::size_t whole = sqlite::whole_rows(rows, bytes_max_);
  if (whole == rows.size()) return;
  rows.resize(whole);
  batch_.front().continues = true;
}

Bytes Transmitter::body() const {
  Bytes body;
  body.reserve(batch_bytes() + 100 * (batch_.size() + 1));  // it may be large
  body += '{';
  if (!config_.service_id.empty()) {
    body += "\"service_id\":";
    append_json_string(body, config_.service_id);
    body += ',';
  }
  body += "\"node_id\":";
  append_json_string(body, node_id_);
  body += ",\"cluster_id\":";
  append_json_string(body, cluster_id_);
  body += ",\"payload\":[";
  raft::Index last;
  for (const Change& change : batch_) {
    if (change.index == std::exchange(last, change.index)) {
      body += ',';
    } else {
      if (body.back() != '[') body += "]},";
      body += "{\"index\":" + change.index.to_string() + ",\"commit_timestamp\":";
      append_json_integer(body, change.unix_milliseconds);
      if (change.first_row > 0) body += ",\"first_event\":" + std::to_string(change.first_row);
      // Only the last entry may be incomplete.
      if (change.index == batch_.back().index && batch_.back().continues) {
        body += ",\"continues\":true";
      }
      body += ",\"events\":[";
    }
    body += change.rows;
  }
  body += "]}]}";
  return body;
}

void Transmitter::send(TimePoint now) {
  const Bytes text = body();
  counters_.bytes += text.size();
  const Status sent = deps_.receiver.send(text);
  if (!sent.ok()) return note_failure(sent, now);
  counters_.sent++;
  failures_ = 0;
  next_try_ = now;
  if (!batch_.back().continues) deps_.queue.deliver(batch_.back().index);
  end_batch();
  next_complaint_ = now + kComplaintInterval;
  if (now < next_growth_ || bytes_max_ == kBatchBytesMax) return;
  bytes_max_ = std::min(2 * bytes_max_, kBatchBytesMax);
  next_growth_ = now + kGrowthInterval;
}

void Transmitter::end_batch() {
  part_ = position_after(batch_.back(), sent().index);
  if (!batch_.back().continues) passed_ = std::max(passed_, batch_.back().index);
  batch_.clear();
}

void Transmitter::note_failure(const Status& why, TimePoint now) {
  counters_.failed++;
  const bool is_too_large = why.code() == Code::kTooLarge;
  const BytesView first = batch_.front().rows;
  if (is_too_large && (batch_.size() > 1 || sqlite::whole_rows(first, 0) < first.size())) {
    bytes_max_ = batch_bytes() / 2;
    next_growth_ = now + kGrowthInterval;
    shorten_batch();
    failures_ = 0;
    next_try_ = now;
    return;
  }
  failures_++;
  if (config_.retries_max > 0 && failures_ > config_.retries_max) {
    log("cdc-service", "failed to send request to endpoint after {} retries, last error: {}",
        config_.retries_max, why.text());
    counters_.dropped++;
    end_batch();
    failures_ = 0;
    return;
  }
  counters_.repeated++;
  next_try_ = deps_.clock.now() + wait_after(failures_, config_);
  wakes_at_ = UINT64_MAX;
  if (is_too_large) {
    if (now < next_size_complaint_) return;
    next_size_complaint_ = next_complaint_ = now + kComplaintInterval;
    return log("cdc-service",
               "no changes are sent: a row of entry {} is too large for {}. Raise the limit of the "
               "receiver, or of a proxy in front of it, above {} bytes",
               batch_.front().index.value(), shown_endpoint(config_.endpoint), body().size());
  }
  if (now < next_complaint_) return;
  next_complaint_ = now + kComplaintInterval;
  log("cdc-service", "{} has not accepted changes for a minute; they remain queued on disk: {}",
      shown_endpoint(config_.endpoint), why.text());
}

}  // namespace rqlite::cdc
