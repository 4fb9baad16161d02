#pragma once

#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "fakes/machine_fixture.h"
#include "services/transactions/host.h"

namespace rqlite::transactions {

using Texts = std::vector<std::string>;

// A server always sets one. Without it, SQLite behaves as it did before level 4, when some results
// depended on a connection's earlier statements.
inline constexpr std::uint64_t kMemoryBudget = 1'000'000'000;

inline Bytes request_of(const Texts& texts, command::RequestFlags flags = {.unified = true}) {
  Bytes request;
  if (texts.empty()) return request;
  {
    command::RequestBuilder builder(request, flags);
    for (const std::string& sql : texts) builder.begin_statement(sql);
  }
  return request;
}

// The values of the statements' rows, or their errors: "1 2|no such table: x".
inline std::string values_in(const command::RequestResult& result) {
  std::string text;
  for (const command::StatementResult& each : result.statements) {
    if (&each != &result.statements.front()) text += '|';
    text += each.error;
    command::ValuesReader values(each.rows ? BytesView(each.rows->values) : BytesView());
    for (const char* gap = ""; values.has_next(); gap = " ") {
      const sqlite::ValueView value = values.next();
      const bool is_integer = value.type == sqlite::ValueType::kInteger;
      text.append(gap).append(is_integer ? std::to_string(value.integer) : value.bytes);
    }
  }
  return text;
}

// Applies `requests` as the machine's next entries, in one batch.
inline Status apply_requests(replica::MachineOnDisk& machine, const std::vector<Bytes>& requests,
                             std::vector<command::RequestResult>& results,
                             bool foreign_keys = false, std::uint32_t level = command::kLevelMax) {
  class Collect final : public replica::WriteCallback {
   public:
    explicit Collect(std::vector<command::RequestResult>& to) : to_(to) {}
    void applied(raft::Index, std::vector<command::RequestResult> each) override {
      to_.push_back(std::move(each.front()));
    }
    void failed(const Status&) override {}

   private:
    std::vector<command::RequestResult>& to_;
  };
  const sqlite::Budget budget{.memory_bytes = level >= command::kFourthLevel ? kMemoryBudget : 0};
  std::vector<raft::Committed> batch;
  raft::Index index = machine.machine().now().index;
  for (const Bytes& request : requests) {
    index = index.next();
    const command::Header header{
        .unix_milliseconds = 1000 * static_cast<std::int64_t>(index.value()),
        .seed = index.value(),
        .level = level,
        .foreign_keys = foreign_keys,
        .budget = budget};
    batch.push_back(
        {.index = index,
         .term = raft::Term(1),
         .kind = raft::EntryKind::kNormal,
         .proposal = std::make_unique<replica::WriteProposal>(
             command::encode_command(request, header), std::make_unique<Collect>(results)),
         .data = {},
         .conf_state = {},
         .context = {}});
  }
  RETURN_IF_ERROR(machine.machine().apply(std::move(batch)));
  return machine.poll();
}

// A host on one state machine, without threads: the test is the log and the clock.
class HostedMachine final : private Host::Dependencies, public Scheduler {
 public:
  struct Options {
    replica::MachineOnDisk::Options machine = {};
    Host::Limits limits = {};
    Branch::Options branches = {};
  };
  explicit HostedMachine(Options options)
      : machine(files, options.machine), foreign_keys_(options.machine.foreign_keys) {
    EXPECT_EQ(machine.open().text(), "");
    options.branches.connection = {.foreign_keys = foreign_keys_, .base_vfs = machine.vfs_name()};
    options.branches.values_bytes_max = kMemoryBudget;
    Host::Dependencies& dependencies = *this;
    host.emplace(raft::RaftId(1), dependencies, *this, options.limits, options.branches,
                 machine.clock());
  }
  ~HostedMachine() override { host.reset(); }

  // Applies the request as the next entry.
  command::RequestResult apply(const Bytes& request) {
    log.push_back(request);
    std::vector<command::RequestResult> applied;
    EXPECT_EQ(apply_requests(machine, {request}, applied, foreign_keys_, level).text(), "");
    applied.resize(1);
    results.push_back(replica::text_of(applied.front()));
    return std::move(applied.front());
  }
  // A write without a transaction.
  std::string write(const Texts& texts) { return values_in(apply(request_of(texts))); }

  // The reply, once there is one.
  using Awaited = std::shared_ptr<std::optional<Result<Reply>>>;
  Awaited start(Call call) {
    auto reply = std::make_shared<Awaited::element_type>();
    host->call(std::move(call), [reply](Result<Reply> outcome) {
      EXPECT_FALSE(reply->has_value()) << "a second reply";
      reply->emplace(std::move(outcome));
    });
    return reply;
  }
  // The same for a call that does not wait. An error is a reply with only its text.
  Reply call(Call call) {
    const Awaited reply = start(std::move(call));
    if (!reply->has_value()) return {.why = "no reply"};
    if (!(*reply)->ok()) return {.why = "error: " + (*reply)->error().text()};
    return std::move(***reply);
  }
  std::string begin(const Texts& texts = {}) { return call({.request = request_of(texts)}).name; }
  std::string run(const std::string& name, const Texts& texts) {
    const Reply reply = call({.name = name, .request = request_of(texts)});
    return reply.why + values_in(reply.result);
  }
  Reply commit(const std::string& name, const Texts& texts = {}) {
    return call({.name = name, .request = request_of(texts), .end = Call::End::kCommit});
  }

  // Lets time pass, and runs the timers that are due.
  void pass(Nanos time) {
    const TimePoint end = machine.clock().now() + time;
    while (!timers_.empty() && timers_.begin()->first <= end) {
      const auto timer = timers_.extract(timers_.begin());
      machine.clock().advance(std::max(Nanos(0), timer.key() - machine.clock().now()));
      timer.mapped()();
    }
    machine.clock().advance(end - machine.clock().now());
  }

  SimFileSystem files;
  replica::MachineOnDisk machine;
  std::optional<Host> host;
  std::vector<Bytes> log;  // the requests of all entries, and their results
  Texts results;
  // If set, commits and the work for other threads wait here.
  std::optional<std::deque<std::move_only_function<void()>>> held;
  Status commits_fail;
  std::uint32_t level = command::kLevelMax;  // of the next entries

 private:
  void hold(std::move_only_function<void()> work) {
    if (!held) return work();
    held->push_back(std::move(work));
  }
  void take_view(execution::Level, OnView then) override { then(machine.machine().take_view()); }
  raft::Index applied_index() override { return machine.machine().now().index; }
  void run(std::move_only_function<void(const Status&)> work) override {
    hold([work = std::move(work)] mutable { work({}); });
  }
  void commit(Bytes request, requests::Requests::Then then) override {
    hold([this, request, then] {
      if (!commits_fail.ok()) return then(commits_fail);
      command::RequestResult result = apply(request);
      then(requests::Requests::Response{applied_index(), std::move(result)});
    });
  }
  bool later(Nanos delay, std::function<void()> work) override {
    timers_.emplace(machine.clock().now() + delay, std::move(work));
    return true;
  }

  const bool foreign_keys_;
  std::multimap<TimePoint, std::function<void()>> timers_;
};

}  // namespace rqlite::transactions
