#include "cluster/forwarding/leader_batch_sink.h"

#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "cluster/forwarding/forwarder.h"
#include "cluster/peer/peer_protocol.h"

namespace rqlite::forwarding {
namespace {

using namespace std::chrono_literals;

// For a leader that does not answer, but stays the leader.
constexpr auto kTimeout = 5s;
constexpr std::size_t kBatchAnswerBytesMax = 256 << 20;

}  // namespace

void LeaderBatchSink::write(Bytes batch, const command::StreamPlace& place,
                            std::unique_ptr<replica::WriteCallback> callback) {
  const std::optional<replica::Leader> leader = log_.leader();
  if (leader && leader->is_self) {
    return log_.write(std::move(batch), place, std::move(callback));
  }
  net::Call call;
  call.method = "POST";
  call.target = std::string(peer::kBatchPath) + "?epoch=" + std::to_string(place.epoch) +
                "&first=" + std::to_string(place.first) + "&local_errors=1";
  if (place.member != raft_id().value()) call.target += "&former=" + std::to_string(place.member);
  call.body = std::move(batch);
  ask_leader(leader, std::move(call), std::move(callback));
}

void LeaderBatchSink::confirm(raft::Index index, std::unique_ptr<replica::WriteCallback> callback) {
  const std::optional<replica::Leader> leader = log_.leader();
  if (leader && leader->is_self) return log_.confirm(index, std::move(callback));
  net::Call call;
  call.target = std::string(peer::kAppliedPath) + "?index=" + index.to_string();
  ask_leader(leader, std::move(call), std::move(callback));
}

void LeaderBatchSink::ask_leader(const std::optional<replica::Leader>& leader, net::Call call,
                                 std::unique_ptr<replica::WriteCallback> callback) {
  auto tell = [callback = std::move(callback)](Result<peer::BatchResults> results) {
    if (!results.ok()) return callback->failed(results.error());
    callback->applied(results->index, std::move(results->results));
  };
  if (leader) return ask(*leader, std::move(call), std::move(tell));
  const std::optional<replica::Leader> presumed_leader = log_.heir();
  if (!presumed_leader || !has_come_forward(*presumed_leader)) {
    return tell(Status(Code::kNoLeader, "leader not found"));
  }
  ask(*presumed_leader, std::move(call),
      [this, tell = std::move(tell)](Result<peer::BatchResults> results) {
        if (!results.ok()) {
          MutexLock lock(mutex_);
          came_forward_.reset();
        }
        tell(std::move(results));
      });
}

bool LeaderBatchSink::has_come_forward(const replica::Leader& heir) {
  {
    MutexLock lock(mutex_);
    if (came_forward_ == heir.id) return true;
    if (std::exchange(inquires_, true)) return false;
  }
  net::Call question;
  question.target = std::string(peer::kAppliedPath) + "?index=0";
  ask(heir, std::move(question), [this, id = heir.id](const Result<peer::BatchResults>& leads) {
    if (!leads.ok()) log_.pass_over(id);
    MutexLock lock(mutex_);
    inquires_ = false;
    if (leads.ok()) came_forward_ = id;
  });
  return false;
}

void LeaderBatchSink::ask(const replica::Leader& leader, net::Call call, Answered answered) {
  call.address = leader.member.raft_address;
  call.headers = {{std::string(peer::kClusterHeader), log_.pass()},
                  {std::string(peer::kFromHeader), peer::to_text(log_.raft_id())},
                  {std::string(peer::kToHeader), peer::to_text(leader.id)}};
  call.timeout = call.connect_timeout = kTimeout;
  std::uint64_t id = 0;
  {
    MutexLock lock(mutex_);
    id = next_id_++;
    sent_[id].to = leader.id;
  }
  net::CallHandle handle = client_.fetch(
      std::move(call), kBatchAnswerBytesMax,
      [this, id, answered = std::move(answered)](const net::CallResult& result) mutable {
        {
          MutexLock lock(mutex_);
          sent_.erase(id);
        }
        answered(outcome_in(result, peer::decode_batch_results));
      });
  {
    MutexLock lock(mutex_);
    const auto sent = sent_.find(id);
    if (sent == sent_.end()) return;
    sent->second.call = std::move(handle);
  }
  leader_changed();  // repeats a change that came before `call` was set
}

void LeaderBatchSink::leader_changed() {
  const std::optional<replica::Leader> leader = log_.leader();
  // The old leader may be elected again.
  if (!leader) return;
  std::vector<net::CallHandle> in_vain;
  {
    MutexLock lock(mutex_);
    came_forward_.reset();
    for (const auto& [id, sent] : sent_) {
      if (sent.to != leader->id) in_vain.push_back(sent.call);
    }
  }
  for (const net::CallHandle& call : in_vain) call.give_up();
}

}  // namespace rqlite::forwarding
