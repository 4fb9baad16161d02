#include "cluster/bootstrap/founder.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "cluster/peer/fetch_all.h"
#include "common/base/check.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "storage/command/release.h"
#include "storage/replica/members/cluster_member.h"
#include "storage/replica/members/identity.h"

namespace rqlite::bootstrap {
namespace {

constexpr std::size_t kVoteAnswerBytesMax = 256 << 10;

std::vector<std::string> names_of(const std::map<raft::RaftId, snapshot::Member>& members) {
  std::vector<std::string> names;
  for (const auto& [id, member] : members) {
    names.push_back(member.node_id + " at " + member.raft_address);
  }
  std::sort(names.begin(), names.end());
  return names;
}

// The highest level that both this node and the sender of a response support.
std::uint32_t common_level(const net::HeaderFields& headers) {
  const auto level = to_number(net::find_field(headers, kLevelHeader).value_or(""));
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(level.value_or(0), command::kLevelMax));
}

FoundingRound::Reply reply_of(const FoundingRequest& request, const Bytes& body,
                              std::uint32_t level_max) {
  if (const Status fits = command::check_is_previous_or_later(level_max); !fits.ok())
    return {{}, {}, fits.text()};
  FoundingRound::Reply reply;
  if (request.kind == FoundingRequest::Kind::kView) {
    reply.view = decode_founder_view(body);
    if (reply.view) reply.view->level_max = level_max;
  } else {
    reply.vote = decode_vote_answer(body);
  }
  if (!reply.view && !reply.vote) reply.failure = "its answer cannot be read";
  return reply;
}

}  // namespace

Result<std::unique_ptr<Founder>> Founder::open(Options options, FileSystem& files, std::string path,
                                               net::Client& client) {
  std::unique_ptr<Founder> made(new Founder(std::move(options), files, std::move(path), client));
  const Result<bool> exists = files.exists(made->path_);
  if (!exists.ok()) return exists.error();
  if (!*exists) return made;
  MutexLock lock(made->mutex_);
  Result<SlotFile> slot = SlotFile::open(files, made->path_, encode_vote_state({}));
  if (!slot.ok()) return slot.error();
  std::optional<FoundingVote::State> state = decode_vote_state(slot->value());
  if (!state) return Status(Code::kFailed, made->path_ + " does not hold a vote on a cluster");
  made->slot_.emplace(std::move(*slot));
  made->vote_ = FoundingVote(std::move(*state));
  return made;
}

bool Founder::is_bound() {
  MutexLock lock(mutex_);
  return vote_.state().attempt.has_value();
}

void Founder::start(replica::ClusterMember& store) {
  store_ = &store;
  MutexLock lock(mutex_);
  if (vote_.state().is_founded) found(false);
}

void Founder::stop() {
  store_ = nullptr;
  worker_.finish();
}

void Founder::answer(FoundingRequest request, std::function<void(Result<Bytes>)> then) {
  worker_.post([this, request = std::move(request), then = std::move(then)] {
    then(answer_now(request, false));
  });
}

Result<Bytes> Founder::answer_now(const FoundingRequest& request, bool begins) {
  replica::ClusterMember* store = store_;
  if (store == nullptr) return Status(Code::kUnavailable, "store not open");
  MutexLock lock(mutex_);
  const std::string own_cluster = store->cluster_id();
  if (request.kind == FoundingRequest::Kind::kView) return encode(view(own_cluster));
  if (request.to != options_.identity.raft_id) {
    return Status(Code::kInvalid, "another node answers at this address");
  }
  FoundingVote changed = vote_;
  Result<FoundingVote::Answer> answer = vote(request, own_cluster, changed);
  if (!answer.ok()) return answer.error();
  if (changed.state() != vote_.state()) RETURN_IF_ERROR(keep(changed));
  if (request.kind == FoundingRequest::Kind::kLearn && vote_.state().is_founded) found(begins);
  return encode(*answer);
}

FounderView Founder::view(const std::string& own_cluster) {
  return {options_.identity,
          options_.raft_address,
          options_.wants_vote,
          options_.expect,
          own_cluster,
          vote_.state().promised,
          own_cluster.empty() ? vote_.state().attempt : std::nullopt,
          addresses_,
          own_cluster.empty() && options_.awaits_backup};
}

Result<FoundingVote::Answer> Founder::vote(const FoundingRequest& request,
                                           const std::string& own_cluster, FoundingVote& vote) {
  switch (request.kind) {
    case FoundingRequest::Kind::kPrepare:
      return vote.prepare(request.attempt, request.ballot, own_cluster,
                          options_.wants_vote && options_.expect > 0);
    case FoundingRequest::Kind::kAccept:
      return vote.accept(request.attempt.cluster_id, request.ballot, request.verdict, own_cluster);
    case FoundingRequest::Kind::kLearn:
      vote.learn(request.attempt.cluster_id, request.verdict);
      return FoundingVote::Answer();
    case FoundingRequest::Kind::kView:
      break;
  }
  CHECK(false);
}

Status Founder::keep(const FoundingVote& vote) {
  const Bytes value = encode_vote_state(vote.state());
  if (!slot_) {
    Result<SlotFile> slot = SlotFile::open(files_, path_, encode_vote_state({}));
    if (!slot.ok()) return slot.error();
    slot_.emplace(std::move(*slot));
  }
  RETURN_IF_ERROR(slot_->replace(value));
  vote_ = vote;
  return {};
}

void Founder::found(bool begins) {
  replica::ClusterMember* store = store_;
  const std::map<raft::RaftId, snapshot::Member> members = vote_.state().attempt->members();
  if (store == nullptr || !store->waits() || !members.contains(options_.identity.raft_id)) return;
  log("cluster-bootstrap", "cluster bootstrap successful, servers: {}",
      fmt::join(names_of(members), ", "));
  const Attempt& attempt = *vote_.state().attempt;
  store->found(attempt.cluster_id, members, begins, attempt.awaits_backup, attempt.level,
               attempt.time_zone);
}

std::vector<FoundingRound::Reply> Founder::ask(const std::vector<FoundingRound::Call>& calls,
                                               const RoundOptions& options) {
  std::vector<FoundingRound::Reply> replies(calls.size());
  std::vector<net::Call> remote;
  std::vector<std::size_t> places;
  for (std::size_t i = 0; i < calls.size(); i++) {
    const auto& [address, request] = calls[i];
    if (address == options_.raft_address) {
      const Result<Bytes> body = answer_now(request, true);
      replies[i] = body.ok() ? reply_of(request, *body, options_.level_max)
                             : FoundingRound::Reply{{}, {}, body.error().text()};
      continue;
    }
    places.push_back(i);
    remote.push_back({.address = address,
                      .method = "POST",
                      .target = std::string(kFoundingPath),
                      .headers = options.login,
                      .body = encode(request),
                      .timeout = options_.patience});
  }
  const std::vector<net::CallResult> results = peer::fetch_all(
      client_, std::move(remote), kVoteAnswerBytesMax, options_.patience, options.stop_is_wanted);
  for (std::size_t i = 0; i < results.size(); i++) {
    const auto& response = results[i].response;
    FoundingRound::Reply& reply = replies[places[i]];
    if (!response.ok()) {
      reply.failure = response.error().text();
    } else if (response->status != 200) {
      reply.failure = peer::message_in(response->body);
    } else {
      reply = reply_of(calls[places[i]].request, response->body, common_level(response->headers));
    }
  }
  return replies;
}

FoundingRound::Ending Founder::round(const std::vector<std::string>& addresses,
                                     const RoundOptions& options) {
  {
    MutexLock lock(mutex_);
    addresses_ = addresses;
  }
  FoundingRound round({options_.identity.raft_id, options_.raft_address, options_.expect, addresses,
                       options_.time_zone},
                      patience_, [] { return replica::make_cluster_id(); });
  bool has_said = false;
  while (!round.calls().empty() && !options.stop_is_wanted()) {
    const std::vector<FoundingRound::Call> calls = round.calls();
    round.take(ask(calls, options));
    if (!has_said && round.attempt() && round.attempt()->birth.by == options_.identity.raft_id) {
      has_said = true;
      log("cluster-bootstrap", "reached expected bootstrap count of {}, starting cluster bootstrap",
          options_.expect);
    }
  }
  if (!round.calls().empty()) return FoundingRound::Ending::kWaits;  // stopped before the end
  patience_ = round.waits_for_another() ? patience_ + 1 : 0;
  say(round, addresses);
  return round.outcome();
}

void Founder::say(const FoundingRound& round, const std::vector<std::string>& addresses) {
  if (round.silent().empty()) {
    log("cluster-bootstrap", "succeeded notifying all targets: [{}]", fmt::join(addresses, " "));
  } else {
    const auto& [address, why] = *round.silent().begin();
    log("cluster-bootstrap",
        "failed to notify all targets: [{}] (failed to notify node at {}: {}, will retry)",
        fmt::join(addresses, " "), address, why);
  }
  switch (round.outcome()) {
    case FoundingRound::Ending::kWaits:
    case FoundingRound::Ending::kDropped:
      if (std::exchange(said_, round.why()) != said_ && !said_.empty()) {
        log("cluster-bootstrap", "waiting to bootstrap: {}", said_);
      }
      return;
    case FoundingRound::Ending::kCluster:
    case FoundingRound::Ending::kFounded:
      return;
  }
}

}  // namespace rqlite::bootstrap
