#include "services/requests/requests.h"

#include <fmt/format.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/peer/peer_protocol.h"
#include "common/net/watch_client.h"
#include "services/requests/run_here.h"
#include "services/requests/statements.h"
#include "storage/command/level.h"
#include "storage/command/request.h"
#include "storage/replica/database.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::requests {
namespace {

constexpr std::size_t kRowsBytesMax = 64 << 20;
// Of an encoded result. A write may return more than a query.
constexpr std::size_t kResultBytesMax = 256 << 20;

// Collects the results of a query.
class QueryResult final : public execution::QuerySink {
 public:
  QueryResult(Requests::Then then, std::function<bool()> is_wanted)
      : then_(std::move(then)), is_wanted_(std::move(is_wanted)) {}

  void begin(bool) override {
    result_ = {};
    bytes_ = 0;
  }
  void columns(std::vector<std::string> names, std::vector<std::string> types) override {
    rows_ = std::make_unique<command::Rows>();
    rows_->columns = std::move(names);
    rows_->types = std::move(types);
  }
  bool row(std::span<const sqlite::ValueView> values) override {
    const std::size_t before = rows_->values.size();
    for (const sqlite::ValueView& value : values) {
      if (rows_->add(value)) continue;
      // Only this read fails.
      bytes_ = kRowsBytesMax + 1;
      return false;
    }
    rows_->count++;
    bytes_ += rows_->values.size() - before;
    return bytes_ <= kRowsBytesMax;
  }
  void done(double seconds) override {
    command::StatementResult& result = result_.statements.emplace_back();
    result.seconds = seconds;
    result.rows = std::move(rows_);
  }
  void failed(std::string error, sqlite::ErrorCodes codes) override {
    command::StatementResult& result = result_.statements.emplace_back();
    result.error = std::move(error);
    result.codes = codes;
    result.rows = std::make_unique<command::Rows>();
  }
  void set_session(const std::string& session) override { result_.session = session; }
  [[nodiscard]] std::size_t kept_bytes() const override { return bytes_; }
  bool is_wanted() override { return !is_wanted_ || is_wanted_(); }
  void finished(const Status& status, raft::Index index) override {
    if (bytes_ > kRowsBytesMax) return then_(Status(Code::kTooLarge, "the result is too large"));
    if (!status.ok()) return then_(status);
    then_(Requests::Response{index, std::move(result_)});
  }

 private:
  const Requests::Then then_;
  const std::function<bool()> is_wanted_;
  command::RequestResult result_;
  std::unique_ptr<command::Rows> rows_;  // of the current statement
  std::size_t bytes_ = 0;
};

// Gets the whole result at once. Serves one call of reads() or writes().
class WholeResult final : public Client {
 public:
  WholeResult(Requests::Then then, std::function<bool()> is_wanted, const Requests::Lock& lock)
      : then_(std::move(then)), is_wanted_(std::move(is_wanted)), lock_(lock) {}
  void before_write(std::move_only_function<void()> write) override {
    if (!lock_) return write();
    // `write` keeps this object alive.
    lock_([this, write = std::move(write)](std::shared_ptr<const void> held) mutable {
      held_ = std::move(held);
      write();
    });
  }
  std::unique_ptr<execution::QuerySink> reads() override {
    return whole_result(std::move(then_), std::move(is_wanted_));
  }
  std::unique_ptr<replica::WriteCallback> writes() override {
    return replica::on_outcome([then = std::move(then_),
                                held = std::move(held_)](Result<replica::Applied> outcome) mutable {
      held.reset();
      if (!outcome.ok()) return then(outcome.error());
      then(Requests::Response{outcome->index, std::move(outcome->results.front())});
    });
  }
  void post(std::move_only_function<void()> work) override { work(); }

 private:
  Requests::Then then_;
  std::function<bool()> is_wanted_;
  const Requests::Lock& lock_;
  std::shared_ptr<const void> held_;
};

command::RequestFlags flags_of(BytesView request) {
  return command::RequestReader(command::first_request(request)).flags();
}

// What the leader answers to a request.
Result<Requests::Response> response_in(const net::CallResult& result) {
  Result<peer::BatchResults> results = forwarding::outcome_in(result, peer::decode_batch_results);
  if (!results.ok()) return results.error();
  if (results->results.size() != 1) {
    return Status(Code::kUnknown, "the leader's answer has not one result");
  }
  return Requests::Response{results->index, std::move(results->results.front())};
}

}  // namespace

Requests::Requests(replica::Database& database, replica::ClusterMember& self,
                   forwarding::Forwarder& forwarder, const Clock& clock)
    : database_(database),
      self_(self),
      forwarder_(forwarder),
      route_{encode_call, response_in, kResultBytesMax,
             [this](Call call, const std::optional<command::Origin>& origin, Then then) {
               run_here(std::move(call), origin, std::move(then));
             }},
      clock_(clock) {}

net::Call Requests::encode_call(const Call& call) {
  const Terms& terms = call.terms;
  return {
      .address = {},
      .method = "POST",
      .target = fmt::format("{}?level={}&reads_only={:d}&nanoseconds={}", peer::kRequestPath,
                            static_cast<int>(terms.level), terms.reads_only, terms.timeout.count()),
      .body = call.request};
}

void Requests::add_routes(peer::Routes& routes) {
  routes.add("POST", peer::kRequestPath, std::bind_front(&Requests::answer, this));
}

void Requests::run(Bytes request, const Terms& terms, Then then) {
  const command::RequestFlags flags = flags_of(request);
  if (Status status = has_level_for(self_, flags); !status.ok()) return then(status);
  Call call{std::move(request), terms};
  forwarding::Forwarder::Terms way{{.repeat = forwarding::Repeat::kWrite, .timeout = terms.timeout},
                                   /*repeats_here=*/flags.replayed};
  if (terms.client_gone.stop_possible() && surely_reads(call.request))
    way.cancel = terms.client_gone;
  if (terms.post && !flags.replayed && forwarder_.reads_on_follower(terms.level, terms.timeout)) {
    return run_on_follower(std::move(call), way, std::move(then));
  }
  if (terms.level != execution::Level::kNone || flags.replayed) {
    return forwarder_.run(route_, std::move(call), way, std::move(then));
  }
  // At this level, only a request that writes needs the leader.
  auto at_leader = [this, call, way, then] { forwarder_.run(route_, call, way, then); };
  run_here(std::move(call), std::nullopt, std::move(then), std::move(at_leader));
}

void Requests::run_as_leader(Bytes request, Nanos db_timeout, Then then) {
  run_here({std::move(request), {.timeout = db_timeout}, db_timeout}, std::nullopt,
           std::move(then));
}

void Requests::run_on_follower(Call call, const forwarding::Forwarder::Terms& way, Then then) {
  const auto kept = std::make_shared<const Call>(std::move(call));
  const auto at_leader = [this, kept, way, then] { forwarder_.run(route_, *kept, way, then); };
  const auto or_at_leader = [kept, at_leader, then = std::move(then)](Result<Response> outcome) {
    if (outcome.ok() || outcome.error().code() == Code::kTooLarge) return then(std::move(outcome));
    kept->terms.post(at_leader);
  };
  const auto here = [this, kept, at_leader, or_at_leader] {
    Call local = *kept;
    local.terms.level = execution::Level::kNone;
    // This checks again that the request only reads, now with the current schema.
    run_here(std::move(local), std::nullopt, or_at_leader, at_leader);
  };
  database_.find_out_if_reads(kept->request, [this, kept, at_leader, here](bool reads) {
    if (!reads) return at_leader();
    forwarder_.catch_up([kept, at_leader, here](bool is_current) {
      is_current ? kept->terms.post(here) : kept->terms.post(at_leader);
    });
  });
}

void Requests::run_here(Call call, const std::optional<command::Origin>& origin, Then then,
                        std::function<void()> elsewhere) {
  Bytes& request = call.request;
  const Terms& terms = call.terms;
  const command::RequestFlags flags = flags_of(request);
  auto client = std::make_shared<WholeResult>(
      std::move(then),
      [this, deadline = later(clock_.now(), terms.timeout), is_wanted = terms.is_wanted,
       gone = terms.client_gone] {
        return clock_.now() < deadline && !gone.stop_requested() && (!is_wanted || is_wanted());
      },
      write_lock_);
  if (flags.replayed) {
    return database_.write_request(std::move(request), {.origin = origin}, client->writes());
  }
  execution::Query query;
  query.request = std::move(request);
  query.level = terms.level;
  query.timeout = call.db_timeout;
  if (terms.reads_only || flags.describes)
    return database_.query(std::move(query), client->reads());
  requests::run_here(database_, std::move(query), origin, std::move(client), std::move(elsewhere));
}

void Requests::answer(net::Request request, const std::shared_ptr<net::Reply>& reply) {
  const std::optional<command::Origin> origin = peer::origin_of(request);
  const net::Parameters& parameters = request.parameters;
  const std::int64_t level = parameters.number("level", -1);
  if (!origin || level < 0 || level > static_cast<int>(execution::Level::kStrong) ||
      !command::is_one_request(request.body)) {
    return reply->send(peer::bad_request("the request cannot be read"));
  }
  Terms terms{static_cast<execution::Level>(level),
              Nanos(parameters.number("nanoseconds", Terms().timeout.count())),
              parameters.number("reads_only", 0) != 0};
  terms.client_gone = net::watch_client(*reply);
  run_here({std::move(request.body), terms}, origin, [reply](Result<Response> outcome) {
    if (!outcome.ok()) return reply->send(peer::failure_as_leader(outcome.error()));
    peer::BatchResults results{outcome->index, {}};
    results.results.push_back(std::move(outcome->result));
    reply->send(peer::content(encode(results)));
  });
}

std::unique_ptr<execution::QuerySink> whole_result(Requests::Then then,
                                                   std::function<bool()> is_wanted) {
  return std::make_unique<QueryResult>(std::move(then), std::move(is_wanted));
}

Status has_level_for(replica::ClusterMember& self, command::RequestFlags flags) {
  const std::uint32_t level = command::level_needed(flags);
  return level <= command::kLevelServed ? Status() : has_level(self, level);
}

Status has_level(replica::ClusterMember& self, std::uint32_t level) {
  if (self.level() >= level) return {};
  if (self.waits()) return {Code::kNoLeader, "leader not found"};
  return {Code::kUnavailable,
          fmt::format("this request needs cluster level {}, and the cluster has level {}. The "
                      "level rises once all members run this release or a later one, without "
                      "-cluster-level-max",
                      level, self.level())};
}

}  // namespace rqlite::requests
