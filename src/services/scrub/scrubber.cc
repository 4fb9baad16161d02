#include "services/scrub/scrubber.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "cluster/membership/membership_changer.h"
#include "cluster/peer/fetch_all.h"
#include "cluster/peer/peer_protocol.h"
#include "common/base/log.h"
#include "common/base/pause.h"
#include "services/scrub/scrub_verdict.h"
#include "storage/execution/scrub_header.h"
#include "storage/replica/integrity.h"
#include "storage/replica/store.h"

namespace rqlite::scrub {
namespace {

using namespace std::chrono_literals;

// A node without a free connection may have one soon.
constexpr int kTries = 20;
constexpr auto kTryAgainAfter = 100ms;
constexpr std::size_t kDigestBytesMax = 16 << 20;
constexpr auto kReplaceTimeout = 10s;
constexpr auto kComparisonTimeout = 1h;
// The pause after a part is at least this many times as long as the work on it.
constexpr int kPauseShare = 2;

void send_digest(replica::Store& store, net::Request request, std::shared_ptr<net::Reply> reply) {
  const auto index = peer::number_of(request, "index");
  if (!index) return reply->send(peer::bad_request("there is no such index"));
  store.integrity().when_scrubbed(
      raft::Index(*index), [reply](const Result<execution::ContentDigest>& digest) {
        reply->send(digest.ok() ? peer::content(encode(*digest)) : peer::failure(digest.error()));
      });
}

void replace_database(replica::Store& store, net::Request request,
                      std::shared_ptr<net::Reply> reply) {
  std::optional<std::vector<std::string>> tables = decode_tables(request.body);
  if (!tables) return reply->send(peer::bad_request("the names of the tables cannot be read"));
  store.integrity().replace_damaged(std::move(*tables));
  reply->send(net::Response::bare(200));
}

}  // namespace

Scrubber::Scrubber(replica::Store& store, net::Client& client, const Clock& clock,
                   std::function<net::HeaderFields()> make_headers, Options options)
    : store_(store),
      client_(client),
      clock_(clock),
      make_headers_(std::move(make_headers)),
      options_(options),
      pause_(std::make_shared<Pause>(clock)),
      jobs_(std::make_shared<membership::Jobs>(pause_)),
      thread_("scrub-leader", [this] { work(); }) {}

void Scrubber::add_routes(peer::Routes& routes) {
  routes.add("GET", kDigestPath, std::bind_front(send_digest, std::ref(store_)));
  routes.add("POST", kDamagePath, std::bind_front(replace_database, std::ref(store_)));
  routes.add("POST", kComparePath, std::bind_front(&Scrubber::answer_member, this));
}

void Scrubber::stop() {
  jobs_->close();
  thread_.join();
}

void Scrubber::work() {
  while (const auto job = jobs_->next(TimePoint::max())) job();
  jobs_->refuse_all();
}

void Scrubber::begin(Done done) {
  jobs_->post([this, done] { done(run()); }, [done] { done(membership::stopping()); });
}

void Scrubber::compare_all(Done done) {
  jobs_->post([this, done] { done(confirm_own_data()); }, [done] { done(membership::stopping()); });
}

Result<bool> Scrubber::compare_with_leader(const std::string& address,
                                           const std::function<bool()>& gives_up) {
  // Steps that were in the log at the start have read the file as it was before.
  const raft::Index since = store_.consensus().log_end_at_start();
  std::vector<net::Call> calls;
  calls.push_back({.address = address,
                   .method = "POST",
                   .target = std::string(kComparePath) + "?since=" + since.to_string(),
                   .headers = make_headers_(),
                   .timeout = kComparisonTimeout});
  const std::vector<net::CallResult> results =
      peer::fetch_all(client_, std::move(calls), kDigestBytesMax, kComparisonTimeout, gives_up);
  const Result<net::ClientResponse>& response = results.front().response;
  if (!response.ok()) return response.error();
  if (response->status == 200) return response->body == kEqualAnswer;
  return peer::failure_of(response->status, response->headers, response->body);
}

void Scrubber::answer_member(net::Request request, std::shared_ptr<net::Reply> reply) {
  const auto member = peer::sender_of(request);
  const auto since = peer::number_of(request, "since");
  if (!member || !since) return reply->send(peer::bad_request("there is no such member or index"));
  const auto answer = [reply](const Result<bool>& is_equal) {
    if (!is_equal.ok()) return reply->send(peer::failure(is_equal.error()));
    reply->send(peer::content(Bytes(*is_equal ? kEqualAnswer : kDifferentAnswer)));
  };
  jobs_->post([=, this] { answer(has_own_data(*member, raft::Index(*since))); },
              [answer] { answer(membership::stopping()); });
}

Scrubber::Report Scrubber::report() {
  MutexLock lock(mutex_);
  return report_;
}

void Scrubber::prepare() {
  members_ = store_.member().membership();
  asked_.clear();
  damaged_.clear();
  for (const auto& [id, entry] : members_.entries()) {
    if (id != store_.member().raft_id()) asked_.insert(id);
  }
}

Status Scrubber::run() {
  RETURN_IF_ERROR(store_.database().may_write());
  const TimePoint began = clock_.now();
  prepare();
  {
    MutexLock lock(mutex_);
    report_.is_running = true;
    report_.parts = 0;
    report_.damaged.clear();
    report_.disputed.clear();
    report_.findings.clear();
    report_.left_out.clear();
  }
  Status status;
  Bytes from;
  while (status.ok()) {
    const TimePoint part_began = clock_.now();
    const Result<Part> part = read_part(from);
    if (!part.ok()) {
      status = part.error();
      break;
    }
    const ScrubVerdict verdict = compare(part->digests, store_.member().raft_id());
    note(verdict);
    from = verdict.next;
    if (from.empty()) break;
    const Nanos took = clock_.now() - part_began;
    if (!pause_->sleep(std::max<Nanos>(options_.part_interval, kPauseShare * took))) {
      status = membership::stopping();
    }
  }
  const bool is_whole = status.ok();
  if (is_whole) status = conclude();
  MutexLock lock(mutex_);
  report_.is_running = false;
  report_.runs++;
  report_.failures += is_whole ? 0 : 1;
  report_.last = clock_.wall_now();
  report_.last_took = clock_.now() - began;
  return status;
}

Status Scrubber::confirm_own_data() {
  prepare();
  Result<Comparison> comparison = compare_asked();
  if (!comparison.ok()) return comparison.error();
  if (comparison->has_difference) return {Code::kFailed, "the members differ"};
  if (!has_sound_majority()) return {Code::kFailed, "too few members answer"};
  confirmed_ = std::move(*comparison);
  return {};
}

Result<bool> Scrubber::has_own_data(raft::RaftId member, raft::Index since) {
  const Status unsound(Code::kUnavailable, "the leader's own database may differ");
  if (store_.member().is_damaged()) return unsound;
  if (confirmed_.first_step > since && confirmed_.equal.contains(member)) return true;
  prepare();
  if (!asked_.contains(member)) return Status(Code::kInvalid, "there is no such member");
  asked_ = {member};
  const Result<Comparison> comparison = compare_asked();
  if (!comparison.ok()) return comparison.error();
  if (store_.member().is_damaged()) return unsound;
  if (comparison->has_difference) return false;
  if (comparison->equal.contains(member)) return true;
  return Status(Code::kUnavailable, "the leader got no digest from this node");
}

Result<Scrubber::Comparison> Scrubber::compare_asked() {
  Comparison comparison;
  const Result<Part> header = read_part(execution::position_behind(execution::kHeaderTable));
  if (!header.ok()) return header.error();
  comparison.first_step = header->at;
  const auto is_of_header = [](const execution::ContentDigest& digest) {
    return !digest.tables.empty() && digest.tables.front().table == execution::kHeaderTable;
  };
  const raft::RaftId self = store_.member().raft_id();
  for (const auto& [id, digest] : header->digests) {
    // A suspect with a release that does not know the step replaces its database in any case.
    if (is_of_header(digest) && digest != header->digests.at(self))
      comparison.has_difference = true;
  }
  for (Bytes from; !comparison.has_difference && !asked_.empty();) {
    const Result<Part> part = read_part(from);
    if (!part.ok()) return part.error();
    const execution::ContentDigest& own = part->digests.at(self);
    comparison.has_difference =
        std::ranges::any_of(part->digests, [&own](const auto& each) { return each.second != own; });
    from = own.next;
    if (from.empty()) break;
  }
  if (!comparison.has_difference) comparison.equal = asked_;
  return comparison;
}

Result<Scrubber::Part> Scrubber::read_part(BytesView from) {
  Status status;
  for (int i = 0; i < kTries; i++) {
    const Result<raft::Index> at = put_step(from);
    if (!at.ok()) return at.error();
    Result<execution::ContentDigest> own = read_own(*at);
    if (own.ok()) {
      Part part{*at, {}};
      part.digests.emplace(store_.member().raft_id(), std::move(*own));
      ask_others(*at, part.digests);
      return part;
    }
    status = own.error();
    if (!pause_->sleep(kTryAgainAfter)) return membership::stopping();
  }
  return status;
}

Result<raft::Index> Scrubber::put_step(BytesView from) {
  RETURN_IF_ERROR(store_.database().may_write());
  const Awaited<Result<replica::Applied>> step(pause_);
  store_.integrity().scrub({from, options_.part_bytes}, replica::on_outcome(step.taker()));
  const auto applied = step.wait_until(TimePoint::max()).value_or(membership::stopping());
  return applied.ok() ? Result<raft::Index>(applied->index) : applied.error();
}

Result<execution::ContentDigest> Scrubber::read_own(raft::Index at) {
  const Awaited<Result<execution::ContentDigest>> digest(pause_);
  store_.integrity().when_scrubbed(at, digest.taker());
  return digest.wait_until(TimePoint::max()).value_or(membership::stopping());
}

void Scrubber::ask_others(raft::Index at, Digests& digests) {
  const std::vector<raft::RaftId> ids(asked_.begin(), asked_.end());
  std::vector<net::Call> calls;
  for (const raft::RaftId id : ids) {
    calls.push_back({.address = members_.find(id)->member.raft_address,
                     .target = std::string(kDigestPath) + "?index=" + at.to_string(),
                     .headers = make_headers_(),
                     .timeout = options_.answer_timeout});
  }
  const std::vector<net::CallResult> results =
      peer::fetch_all(client_, std::move(calls), kDigestBytesMax, options_.answer_timeout,
                      [this] { return pause_->is_stopped(); });
  for (std::size_t i = 0; i < ids.size(); i++) {
    const Result<net::ClientResponse>& response = results[i].response;
    std::optional<execution::ContentDigest> digest;
    if (response.ok() && response->status == 200) digest = decode_content_digest(response->body);
    if (digest) {
      digests.emplace(ids[i], std::move(*digest));
    } else {
      asked_.erase(ids[i]);
    }
  }
}

void Scrubber::note(const ScrubVerdict& verdict) {
  MutexLock lock(mutex_);
  report_.parts++;
  report_.left_out.clear();
  for (const auto& [id, entry] : members_.entries()) {
    if (id != store_.member().raft_id() && !asked_.contains(id))
      report_.left_out.push_back(name_of(id));
  }
  for (const auto& [id, tables] : verdict.damaged) {
    damaged_[id].insert(tables.begin(), tables.end());
    report_.damaged[name_of(id)].insert(tables.begin(), tables.end());
  }
  report_.disputed.insert(verdict.disputed.begin(), verdict.disputed.end());
  report_.findings.insert(verdict.findings.begin(), verdict.findings.end());
}

bool Scrubber::has_sound_majority() const {
  const raft::RaftId self = store_.member().raft_id();
  std::size_t sound_voters = 0;
  for (const auto& [id, entry] : members_.entries()) {
    const bool answered = id == self || asked_.contains(id);
    if (entry.votes && answered && !damaged_.contains(id)) sound_voters++;
  }
  return 2 * sound_voters > members_.voters();
}

Status Scrubber::conclude() {
  const raft::RaftId self = store_.member().raft_id();
  std::vector<std::string> said;
  const auto say = [&said](std::string what) {
    log("cluster", "scrub: {}", what);
    said.push_back(std::move(what));
  };
  // A member that waits for a snapshot stores no log entries.
  const bool can_spare = has_sound_majority();
  const bool leader_is_sound = can_spare || !damaged_.contains(self);
  const auto repair = [&](raft::RaftId id) {
    const std::set<std::string>& tables = damaged_.at(id);
    const std::string what = fmt::format("node {} differs from the other members in {}",
                                         name_of(id), fmt::join(tables, ", "));
    const bool votes = members_.find(id)->votes;
    Status replaced(Code::kUnavailable, "too few other members are there");
    if (can_spare || (!votes && leader_is_sound)) replaced = replace(id, tables);
    say(what + (replaced.ok() ? ", and replaces its database"
                              : ". Its database cannot be replaced now: " + replaced.text()));
  };
  // This node comes first: once it knows of its damage, it sends no snapshots, and the others wait
  // for the next leader's.
  if (damaged_.contains(self)) repair(self);
  for (const auto& [id, tables] : damaged_) {
    if (id != self) repair(id);
  }
  MutexLock lock(mutex_);
  if (!report_.disputed.empty()) {
    say(fmt::format("the members differ in {}, and no majority says which is right",
                    fmt::join(report_.disputed, ", ")));
  }
  for (const auto& [table, finding] : report_.findings) {
    say(fmt::format("SQLite finds table {} corrupt: {}", table, finding));
  }
  if (said.empty()) return {};
  return {Code::kFailed, fmt::format("{}", fmt::join(said, "; "))};
}

Status Scrubber::replace(raft::RaftId member, const std::set<std::string>& tables) {
  std::vector<std::string> names(tables.begin(), tables.end());
  if (member == store_.member().raft_id()) {
    store_.integrity().replace_damaged(std::move(names));
    return {};
  }
  std::vector<net::Call> calls;
  calls.push_back({.address = members_.find(member)->member.raft_address,
                   .method = "POST",
                   .target = std::string(kDamagePath),
                   .headers = make_headers_(),
                   .body = encode_tables(names),
                   .timeout = kReplaceTimeout});
  const std::vector<net::CallResult> results =
      peer::fetch_all(client_, std::move(calls), kDigestBytesMax, kReplaceTimeout,
                      [this] { return pause_->is_stopped(); });
  const Result<net::ClientResponse>& response = results.front().response;
  if (!response.ok()) return response.error();
  if (response->status == 200) return {};
  return peer::failure_of(response->status, response->headers, response->body);
}

std::string Scrubber::name_of(raft::RaftId member) const {
  const replica::Membership::Entry* entry = members_.find(member);
  return entry == nullptr ? peer::to_text(member) : entry->member.node_id;
}

}  // namespace rqlite::scrub
