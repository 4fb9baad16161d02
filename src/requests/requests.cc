#include "requests/requests.h"

#include <fmt/format.h>

#include <string>
#include <utility>
#include <vector>

#include "command/request.h"
#include "peer/peer_protocol.h"
#include "proxy/leader_batch_sink.h"
#include "replica/cluster_member.h"
#include "replica/database.h"
#include "requests/run_here.h"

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
    for (const sqlite::ValueView& value : values) rows_->add(value);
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

class WriteResult final : public replica::WriteCallback {
 public:
  explicit WriteResult(Requests::Then then) : then_(std::move(then)) {}
  void applied(raft::Index index, std::vector<command::RequestResult> results) override {
    then_(Requests::Response{index, std::move(results.front())});
  }
  void failed(const Status& why) override { then_(why); }

 private:
  const Requests::Then then_;
};

// Gets the whole result at once.
class WholeResult final : public Client {
 public:
  WholeResult(Requests::Then then, std::function<bool()> is_wanted)
      : then_(std::move(then)), is_wanted_(std::move(is_wanted)) {}
  std::unique_ptr<execution::QuerySink> reads() override { return whole_result(then_, is_wanted_); }
  std::unique_ptr<replica::WriteCallback> writes() override {
    return std::make_unique<WriteResult>(then_);
  }
  void post(std::function<void()> work) override { work(); }

 private:
  const Requests::Then then_;
  const std::function<bool()> is_wanted_;
};

command::RequestFlags flags_of(BytesView request) {
  return command::RequestReader(command::first_request(request)).flags();
}

// What the leader answers to a request.
Result<Requests::Response> response_in(const net::CallResult& result) {
  constexpr int kNotFound = 404;
  if (result.response.ok() && result.response->status == kNotFound) {
    return invalid("the leader runs an earlier release, which does not take this request");
  }
  Result<peer::BatchResults> results = proxy::results_of(result);
  if (!results.ok()) return results.error();
  if (results->results.size() != 1) {
    return Status(Code::kUnknown, "the leader's answer has not one result");
  }
  return Requests::Response{results->index, std::move(results->results.front())};
}

}  // namespace

// A request on its way to the leader.
class Requests::OnLeader final : public proxy::ClientRequest {
 public:
  OnLeader(Requests& requests, Bytes request, const Terms& terms, Then then)
      : requests_(requests), request_(std::move(request)), terms_(terms), then_(std::move(then)) {}

  net::CallHandle send(const replica::Leader& to, const proxy::Copy& copy,
                       std::shared_ptr<proxy::RelayedRequest> relayed) override {
    net::Call call{.address = to.member.raft_address,
                   .method = "POST",
                   .target = fmt::format("{}?level={}&reads_only={:d}&nanoseconds={}",
                                         peer::kRequestPath, static_cast<int>(terms_.level),
                                         terms_.reads_only, terms_.timeout.count()),
                   .headers = requests_.headers_(),
                   .body = request_,
                   .timeout = copy.timeout,
                   .connect_timeout = copy.timeout,
                   .fresh = copy.new_connection};
    call.headers.emplace_back(peer::kOriginHeader, peer::to_text(*copy.origin));
    // `relayed` keeps this object alive.
    return requests_.client_.fetch(
        std::move(call), kResultBytesMax, [this, relayed](const net::CallResult& result) {
          Result<Response> response = response_in(result);
          if (!response.ok()) {
            return relayed->failed({.why = response.error(),
                                    .lost_connection = !result.response.ok(),
                                    .sent = result.sent});
          }
          then_(std::move(response));
        });
  }
  void run_here(const std::optional<command::Origin>& origin, OnFailure rejected) override {
    requests_.run_here(request_, terms_, origin,
                       [then = then_, rejected = std::move(rejected)](Result<Response> outcome) {
                         if (!outcome.ok()) return rejected(outcome.error());
                         then(std::move(outcome));
                       });
  }
  void fail(const Status& why) override { then_(why); }

 private:
  Requests& requests_;
  const Bytes request_;
  const Terms terms_;
  const Then then_;
};

Requests::Requests(replica::Database& database, replica::ClusterMember& self,
                   proxy::LeaderProxy& leader, net::Client& client,
                   std::function<net::HeaderFields()> headers, const Clock& clock)
    : database_(database),
      self_(self),
      leader_(leader),
      client_(client),
      headers_(std::move(headers)),
      clock_(clock) {}

void Requests::run(Bytes request, const Terms& terms, Then then) {
  const command::RequestFlags flags = flags_of(request);
  if (flags.has_own_session()) {
    const std::uint32_t level = flags.script ? command::kFourthLevel : command::kThirdLevel;
    if (Status status = has_level(self_, level); !status.ok()) return then(status);
  }
  const bool leads = self_.leads_on() && !flags.replayed;
  if (!leads && !leader_.expects_leader()) {
    return run_here(std::move(request), terms, std::nullopt, std::move(then));
  }
  const TimePoint deadline = later(clock_.now(), terms.timeout);
  auto run_on_leader = [this, request, terms, then] {
    leader_.forward(proxy::RequestKind::kRequest,
                    {.repeat = proxy::Repeat::kWrite, .timeout = terms.timeout},
                    std::make_unique<OnLeader>(*this, request, terms, then));
  };
  if (leads) {
    auto or_next_leader = [this, deadline, then = std::move(then),
                           run_on_leader = std::move(run_on_leader)](Result<Response> outcome) {
      const bool moves_on = !outcome.ok() && clock_.now() < deadline &&
                            proxy::is_for_next_leader(outcome.error(), self_.leads_on());
      // Not on this thread, which may hold the Raft turn.
      if (!moves_on || !client_.later(Nanos(0), run_on_leader)) then(std::move(outcome));
    };
    return run_here(std::move(request), terms, std::nullopt, std::move(or_next_leader));
  }
  if (terms.level != execution::Level::kNone) return run_on_leader();
  run_here(std::move(request), terms, std::nullopt, std::move(then), std::move(run_on_leader));
}

void Requests::run_here(Bytes request, const Terms& terms,
                        const std::optional<command::Origin>& origin, Then then,
                        std::function<void()> elsewhere) {
  const command::RequestFlags flags = flags_of(request);
  auto client = std::make_shared<WholeResult>(
      std::move(then),
      [this, deadline = later(clock_.now(), terms.timeout), is_wanted = terms.is_wanted] {
        return clock_.now() < deadline && (!is_wanted || is_wanted());
      });
  if (flags.replayed) {
    return database_.write_request(std::move(request), {.origin = origin}, client->writes());
  }
  execution::Query query;
  query.request = std::move(request);
  query.level = terms.level;
  if (terms.reads_only || flags.describes)
    return database_.query(std::move(query), client->reads());
  requests::run_here(database_, std::move(query), origin, std::move(client), std::move(elsewhere));
}

void Requests::answer(net::Request request, std::shared_ptr<net::Reply> reply) {
  const std::optional<command::Origin> origin = peer::origin_of(request);
  const net::Parameters& parameters = request.parameters;
  const std::int64_t level = parameters.number("level", -1);
  if (!origin || level < 0 || level > static_cast<int>(execution::Level::kStrong) ||
      !command::is_one_request(request.body)) {
    return reply->send(peer::failure({Code::kInvalid, "the request cannot be read"}));
  }
  const Terms terms{static_cast<execution::Level>(level),
                    Nanos(parameters.number("nanoseconds", Terms().timeout.count())),
                    parameters.number("reads_only", 0) != 0};
  run_here(std::move(request.body), terms, origin, [reply](Result<Response> outcome) {
    if (!outcome.ok()) return reply->send(peer::failure_as_leader(outcome.error()));
    peer::BatchResults results{outcome->index, {}};
    results.results.push_back(std::move(outcome->result));
    reply->send({200, "application/octet-stream", {}, encode(results)});
  });
}

std::unique_ptr<execution::QuerySink> whole_result(Requests::Then then,
                                                   std::function<bool()> is_wanted) {
  return std::make_unique<QueryResult>(std::move(then), std::move(is_wanted));
}

Status has_level(replica::ClusterMember& self, std::uint32_t level) {
  if (self.level() >= level) return {};
  if (self.waits()) return {Code::kNoLeader, "leader not found"};
  return {Code::kUnavailable,
          fmt::format("this request needs cluster level {}, and the cluster has level {}. It rises "
                      "by itself when all members run this release or a later one",
                      level, self.level())};
}

}  // namespace rqlite::requests
