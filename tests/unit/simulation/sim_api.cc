#include "simulation/sim_api.h"

#include <fmt/format.h>

#include <chrono>
#include <functional>
#include <string>
#include <utility>

#include "cluster/forwarding/read_index.h"
#include "common/base/check.h"
#include "simulation/sim_node.h"
#include "storage/command/command.h"

namespace rqlite::simulation {
namespace {

using namespace std::chrono_literals;

queue::WriteQueue::Limits any_limits(Random& random) {
  return {.waiting = {.capacity = 2 + random.below(20),
                      .bytes_max = 4 << 10,
                      .batch_size = 1 + random.below(8),
                      .batch_bytes_max = 100 + random.below(1000),
                      .timeout = std::chrono::milliseconds(1 + random.below(100))},
          .under_way = {.batches = 1 + random.below(4), .bytes = 4 << 10},
          .memory_bytes = 100 + random.below(2000)};
}

}  // namespace

// A client's write on its way to the leader.
class SimApi::Write final : public forwarding::ClientRequest {
 public:
  Write(SimApi& api, Bytes request, requests::Requests::Then then)
      : api_(api), request_(std::move(request)), then_(std::move(then)) {}

  net::CallHandle send(const replica::Leader& to, const forwarding::Copy& copy,
                       std::shared_ptr<forwarding::RelayedRequest> relayed) override {
    CHECK(copy.origin);
    // May arrive after this member has ended.
    const auto propose = [request = request_, origin = *copy.origin](
                             SimNode& there, std::unique_ptr<replica::WriteCallback> answer) {
      there.proposer().write({request, std::nullopt, origin, std::move(answer)});
    };
    const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(copy.timeout).count();
    SimCalls& calls = api_.node_.calls();
    const std::uint64_t call = calls.call(
        to.id, static_cast<std::uint64_t>(ms), propose, [this, relayed](SimCalls::End end) {
          if (!end.status.ok()) return relayed->failed({end.status, end.lost_connection, end.sent});
          confirm(end.index, std::move(end.results));
        });
    return net::CallHandle(
        [&calls, call] { calls.later(0, [&calls, call] { calls.give_up(call); }); });
  }
  void run_here(const std::optional<command::Origin>& origin, OnFailure rejected) override {
    CHECK(origin);
    api_.node_.calls().later(0, [this, origin = *origin, rejected = std::move(rejected)] {
      api_.node_.proposer().write(
          {request_, std::nullopt, origin, std::make_unique<AnswerHere>(*this, rejected)});
    });
  }
  void fail(const Status& why) override {
    end(Status(why.code() == Code::kUnknown ? Code::kUnknown : Code::kUnavailable, why.text()));
  }

 private:
  // Answers on the member that runs the write. `rejected` keeps the write alive.
  class AnswerHere final : public replica::WriteCallback {
   public:
    AnswerHere(Write& write, OnFailure rejected) : write_(write), rejected_(std::move(rejected)) {}
    void applied(raft::Index index, std::vector<command::RequestResult> results) override {
      write_.confirm(index, std::move(results));
    }
    void failed(const Status& why) override { rejected_(why); }

   private:
    Write& write_;
    const OnFailure rejected_;
  };

  void confirm(raft::Index index, std::vector<command::RequestResult> results) {
    if (results.size() != 1) return api_.world_.checker.fail("a write gets not one result");
    end(requests::Requests::Response{index, std::move(results.front())});
  }
  // Only the first answer reaches the client.
  void end(Result<requests::Requests::Response> response) {
    if (const auto then = std::exchange(then_, nullptr)) then(std::move(response));
  }

  SimApi& api_;
  const Bytes request_;
  requests::Requests::Then then_;
};

class SimApi::Batch final : public replica::WriteCallback {
 public:
  Batch(SimApi& api, std::uint64_t first, std::unique_ptr<replica::WriteCallback> queue)
      : api_(api), first_(first), queue_(std::move(queue)) {}

  void applied(raft::Index index, std::vector<command::RequestResult> results) override {
    queue_->applied(index, std::move(results));
  }
  void failed(const Status& why) override {
    // The replay of an earlier start repeats a batch for as long as this node's position is stale.
    if (why.text() != "a batch before it is missing" || first_ < api_.epoch_) {
      return queue_->failed(why);
    }
    api_.world_.figures.early_batches++;
    const Code before = api_.queue().last_failure();
    queue_->failed(why);
    if (api_.queue().last_failure() != before || !api_.early_batches_.insert(first_).second) {
      api_.world_.checker.fail("a batch that came early counts as an outage, or came early again");
    }
  }

 private:
  SimApi& api_;
  const std::uint64_t first_;
  const std::unique_ptr<replica::WriteCallback> queue_;
};

SimApi::SimApi(SimNode& node, SimWorld& world, queue::SequenceNumbers numbers,
               std::unique_ptr<queue::Spooler> spooler)
    : node_(node),
      world_(world),
      epoch_(numbers.first()),
      origins_(node.id(), numbers.first()),
      proxy_(static_cast<forwarding::LeaderProxy::Dependencies&>(*this), *this, origins_, counters_,
             world.clock, {.retry = {1s, 50ms}, .at_once = 1 + world.random.below(4)}),
      limits_(any_limits(world.random)),
      queue_(std::make_unique<queue::WriteQueue>(limits_, std::move(numbers),
                                                 static_cast<replica::BatchSink&>(*this),
                                                 world.clock, std::move(spooler))) {}

raft::RaftId SimApi::raft_id() { return node_.id(); }

replica::WriterLoad SimApi::writer_load(TimePoint now) {
  // No write takes simulated time, so the queue is told of a long one in one second of four. One
  // that holds its batches up counts as a fault. Without faults, other writes only run beside a
  // queue that delivers.
  constexpr std::uint64_t kRecentMs = 50;
  const bool is_busy = world_.waits.is_fault_free() ? world_.now_ms < delivered_ms_ + kRecentMs
                                                    : world_.now_ms / 1000 % 4 == 0;
  // The queue sends extra batches in two seconds of three.
  const auto seconds = now.time_since_epoch() / std::chrono::seconds(1);
  const bool is_batch = !world_.waits.is_fault_free() && seconds % 8 < 4;
  return {is_busy && !is_batch, is_busy && is_batch, static_cast<std::size_t>(seconds % 3) * 2000};
}

void SimApi::close() {
  world_.figures.repeated += counters_.retries.sum() + queue_->report().resends;
  world_.figures.spool_syncs += queue_->report().spool_syncs;
  queue_.reset();
}

void SimApi::work() {
  if (const auto due = queue_->due(); due && *due <= world_.clock.now()) queue_->work();
  if (world_.waits.is_fault_free() && node_.is_member()) check_backlog();
}

void SimApi::check_backlog() {
  const queue::Report report = queue_->report();
  if (std::exchange(delivered_to_, report.applied).value_or(report.applied) != report.applied)
    delivered_ms_ = world_.now_ms;
  if (report.depth == limits_.waiting.capacity) world_.figures.full_queues++;
  if (report.depth <= limits_.waiting.capacity) return;
  world_.checker.fail(fmt::format("without any fault, {} requests wait in a queue for {}",
                                  report.depth, limits_.waiting.capacity));
}

void SimApi::write(Bytes request, Done done) {
  auto then = [&world = world_,
               done = std::move(done)](const Result<requests::Requests::Response>& response) {
    if (!response.ok()) return done(response.error());
    if (response->result.is_refused) return done({Code::kUnavailable, response->result.error});
    const std::vector<command::StatementResult>& results = response->result.statements;
    const bool is_of_insert = results.size() == 1 && results[0].rows_affected == 1;
    // An erasure drops some of the results that members keep for retries.
    if (!is_of_insert && !(world.has_erased && response->result.has_lost_results())) {
      world.checker.fail(fmt::format("a client gets {} results, and not that of its insert: {}{}",
                                     results.size(), response->result.error,
                                     results.empty() ? "" : results[0].error));
    }
    done({});
  };
  // SimWaits decides what is too long.
  if (world_.waits.is_fault_free()) return forward(std::move(request), std::move(then), 60'000);
  // Some clients give up while the leader still has their write.
  const bool gives_up = world_.random.chance(0.1);
  forward(std::move(request), std::move(then), gives_up ? 1 + world_.random.below(20) : kTimeoutMs);
}

void SimApi::forward(Bytes request, requests::Requests::Then then, std::uint64_t timeout_ms) {
  proxy_.forward(
      forwarding::RequestKind::kExecute,
      {.repeat = forwarding::Repeat::kWrite, .timeout = std::chrono::milliseconds(timeout_ms)},
      std::make_unique<Write>(*this, std::move(request), std::move(then)));
}

std::optional<replica::Leader> SimApi::leader() {
  // After close(), requests end while the database is being destroyed.
  return queue_ ? node_.database().view().leader() : std::nullopt;
}

bool SimApi::later(Nanos delay, std::function<void()> work) {
  if (!node_.runs()) return false;
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(delay).count();
  node_.calls().later(static_cast<std::uint64_t>(ms), std::move(work));
  return true;
}

bool SimApi::is_healthy_follower() {
  const std::optional<replica::Leader> to = leader();
  return to && !to->is_self;
}

void SimApi::ask_read_index(forwarding::FollowerReads::OnIndex then) {
  if (!is_healthy_follower()) return then(Status(Code::kNoLeader, "leader not found"));
  on_leader(
      [&world = world_](SimNode& there, const std::shared_ptr<replica::WriteCallback>& answer) {
        there.confirm_read(
            forwarding::index_read(world.clock, [answer](const Result<raft::Index>& index) {
              index.ok() ? answer->applied(*index, {}) : answer->failed(index.error());
            }));
      },
      replica::on_outcome([then = std::move(then)](const Result<replica::Applied>& answer) {
        answer.ok() ? then(answer->index) : then(answer.error());
      }));
}

void SimApi::when_applied(raft::Index index, std::move_only_function<void(const Status&)> then) {
  node_.database().applied().when_readable(
      index, world_.clock.now() + forwarding::FollowerReads::kWaitMax, std::move(then));
}

raft::Index SimApi::applied_index() { return node_.database().applied().value(); }

void SimApi::on_leader(SimCalls::Work work, std::unique_ptr<replica::WriteCallback> callback) {
  const std::optional<replica::Leader> to = leader();
  if (!to) return callback->failed({Code::kNoLeader, "leader not found"});
  if (to->is_self) return work(node_, std::move(callback));
  const auto waiting =
      std::make_shared<std::unique_ptr<replica::WriteCallback>>(std::move(callback));
  node_.calls().call(to->id, kTimeoutMs, std::move(work), [waiting](SimCalls::End end) {
    if (!end.status.ok()) return (*waiting)->failed(end.status);
    (*waiting)->applied(end.index, std::move(end.results));
  });
}

void SimApi::write(Bytes batch, const command::StreamPlace& place,
                   std::unique_ptr<replica::WriteCallback> callback) {
  on_leader(
      [batch = std::move(batch), place](SimNode& there,
                                        std::unique_ptr<replica::WriteCallback> answer) {
        there.proposer().write({batch, place, std::nullopt, std::move(answer)});
      },
      std::make_unique<Batch>(*this, place.first, std::move(callback)));
}

void SimApi::confirm(raft::Index index, std::unique_ptr<replica::WriteCallback> callback) {
  on_leader(
      [index, deadline = world_.clock.now() + 500ms](
          SimNode& there, std::unique_ptr<replica::WriteCallback> answer) {
        const Status not_yet(Code::kUnavailable, "the leader has not applied it yet");
        if (!there.leads()) return answer->failed(not_yet);
        there.database().applied().when(
            index, deadline, [index, not_yet, answer = std::move(answer)](const Status& applied) {
              applied.ok() ? answer->applied(index, {}) : answer->failed(not_yet);
            });
      },
      std::move(callback));
}

void SimApi::listen(replica::BatchListener* listener) { node_.database().listen(listener); }

}  // namespace rqlite::simulation
