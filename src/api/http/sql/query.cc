#include "api/http/sql/query.h"

#include <chrono>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "api/http/request_options.h"
#include "api/http/routing/parameter.h"
#include "api/http/routing/read_level.h"
#include "api/http/sql/csv_reply.h"
#include "api/http/sql/execute.h"
#include "api/http/sql/read_reply.h"
#include "api/http/sql/sql_request.h"
#include "common/base/check.h"
#include "common/base/text.h"
#include "common/json/json_tree.h"
#include "common/net/watch_client.h"
#include "common/sql/statements.h"
#include "services/requests/requests.h"
#include "services/requests/run_here.h"
#include "storage/command/command.h"
#include "storage/command/request.h"
#include "storage/execution/query_runner.h"
#include "storage/replica/database.h"
#include "storage/replica/members/cluster_member.h"
#include "storage/sqlite/text/grammar.h"
#include "storage/sqlite/text/sql_text.h"
#include "storage/sqlite/text/terminator_line.h"

namespace rqlite::http {

namespace {

class QueryReply final : public ReadReply {
 public:
  explicit QueryReply(Recipient recipient)
      : ReadReply(std::move(recipient)), json_(to().options.format) {}

  void report_no_changes() { reports_changes_ = true; }

  void begin(bool may_block) override {
    json_ = results::ResultsJson(to().options.format);
    may_block_ = may_block;
  }
  void columns(std::vector<std::string> names, std::vector<std::string> types) override {
    json_.begin_rows(std::move(names), std::move(types));
  }
  bool row(std::span<const sqlite::ValueView> values) override {
    json_.add_row(values);
    return json_.size() < kPieceBytes || !may_block_ || send_piece();
  }
  void done(double seconds) override {
    json_.end_rows(seconds);
    send_if_huge();
  }
  void failed(std::string error, sqlite::ErrorCodes codes) override {
    json_.fail_rows(is_stopped() ? kStopped : error, codes);
    send_if_huge();
  }
  void set_session(const std::string& session) override { session_ = session; }
  bool is_wanted() override { return !is_cut_ && ReadReply::is_wanted(); }

  void finished(const Status& status, raft::Index index) override {
    if (status.ok()) measure();
    if (stream_) return finish_stream(status, index);
    if (!status.ok()) return reject(status);
    to().reply->send(results_response(std::move(json_).finish(envelope(index)), to().served_by));
  }

 private:
  [[nodiscard]] results::ResultsJson::Envelope envelope(raft::Index index) const {
    results::ResultsJson::Envelope envelope = to().options.envelope();
    if (to().options.raft_index) envelope.raft_index = index.value();
    envelope.session = session_;
    if (reports_changes_) envelope.changes.emplace();
    return envelope;
  }

  // Sends the text so far. False: the client needs no more.
  bool send_piece() {
    if (!stream_) stream_ = to().reply->begin(results_response({}, to().served_by));
    return stream_->write(json_.take());
  }

  // Errors and the names of columns pile up without any row that would send them.
  void send_if_huge() {
    constexpr std::size_t kHugeBytes = 4 << 20;
    if (!may_block_ || json_.size() < kHugeBytes) return;
    if (is_cut_) {
      (void)json_.take();
    } else {
      is_cut_ = !send_piece();
    }
  }

  void finish_stream(const Status& status, raft::Index index) {
    results::ResultsJson::Envelope last = envelope(index);
    if (!status.ok()) last.error = status.text();
    if (stream_->write(std::move(json_).finish(last))) stream_->finish();
  }

  results::ResultsJson json_;
  std::string session_;
  bool may_block_ = false;
  bool reports_changes_ = false;
  bool is_cut_ = false;                      // the client needs no more
  std::unique_ptr<net::BodyStream> stream_;  // once the response has begun
};

std::unique_ptr<ReadReply> make_query_reply(Recipient to) {
  if (to.options.is_csv) return make_csv_reply(std::move(to));
  return std::make_unique<QueryReply>(std::move(to));
}

// A query with the options of a request, but without its statements. `is_current`: this follower
// has caught up for it.
execution::Query query_of(const net::Parameters& parameters, replica::ClusterMember& member,
                          bool is_current = false) {
  execution::Query query;
  query.level = is_current ? execution::Level::kNone : level_of(parameters, member);
  if (!is_current) query.freshness = parameters.duration("freshness", {});
  query.freshness_is_strict = parameters.has("freshness_strict");
  query.timeout = parameters.duration("db_timeout", {});
  query.qualify_columns = parameters.has("qualify_columns");
  query.linearizable_timeout = linearizable_timeout_of(parameters);
  return query;
}

// Nullopt if the request is invalid; then it is answered.
std::optional<execution::Query> accept_query(LocalNode& node, net::Request& request,
                                             const RequestOptions& options, net::Reply& reply,
                                             bool is_current = false) {
  std::optional<Bytes> encoded = accept_statements(
      node, request, options,
      {.may_write = false, .takes_text = true, .counter = Counter::kQueryStatements}, reply);
  if (!encoded) return std::nullopt;
  execution::Query query = query_of(request.parameters, node.member(), is_current);
  query.request = *std::move(encoded);
  return query;
}

void query_here(LocalNode& node, net::Request& request, std::shared_ptr<net::Reply> reply,
                Attempt attempt) {
  RequestOptions options(request.parameters, node.counters());
  options.flags.is_of_tool = is_tool_call(request);
  std::optional<execution::Query> query =
      accept_query(node, request, options, *reply, attempt.is_current);
  if (!query) return;
  Recipient to{options, std::move(reply), node.served_by(request), std::move(attempt.on_rejected)};
  node.database().query(*std::move(query), make_query_reply(std::move(to)));
}

// The client of a request that may read or write.
class UnifiedClient final : public requests::Client {
 public:
  explicit UnifiedClient(Recipient to) : to_(std::move(to)) {}

  std::unique_ptr<execution::QuerySink> reads() override {
    return std::make_unique<QueryReply>(to_);
  }
  std::unique_ptr<replica::WriteCallback> writes() override { return make_write_reply(to_); }
  std::stop_token watch() override { return net::watch_client(*to_.reply); }
  void post(std::move_only_function<void()> work) override { to_.reply->post(std::move(work)); }

 private:
  const Recipient to_;
};

// How /db/request and /db/script read a request. Adds to `flags`.
SqlRoute unified_route(const net::Request& request, command::RequestFlags& flags) {
  flags.unified = true;
  SqlRoute route{.counter = Counter::kRequestStatements};
  if (request.path != "/db/script") return route;
  route.texts = read_as_script(request.parameters, flags);
  flags.is_of_tool = is_tool_call(request);
  return route;
}

void unified_here(LocalNode& node, net::Request& request, std::shared_ptr<net::Reply> reply,
                  Attempt attempt) {
  RequestOptions options(request.parameters, node);
  const SqlRoute route = unified_route(request, options.flags);
  std::optional<Bytes> encoded = accept_statements(node, request, options, route, *reply);
  if (!encoded) return;
  execution::Query query = query_of(request.parameters, node.member(), attempt.is_current);
  query.request = *std::move(encoded);
  auto client = std::make_shared<UnifiedClient>(Recipient{
      options, std::move(reply), node.served_by(request), std::move(attempt.on_rejected)});
  requests::run_here(node.database(), std::move(query), attempt.origin, std::move(client),
                     std::move(attempt.on_write));
}

// Even if the request only reads: clients can use /db/query.
bool refuses_unified(LocalNode& node, net::Request&, net::Reply& reply) {
  return refuses_write(node, reply);
}

std::optional<Bytes> unified_statements(LocalNode& node, net::Request& request) {
  command::RequestFlags flags = flags_of(request.parameters);
  const SqlRoute route = unified_route(request, flags);
  return peek_at_statements(node, request, flags, route);
}

}  // namespace

void answer_dry_query(LocalNode& node, execution::Query query, Recipient to) {
  auto sink = std::make_unique<QueryReply>(std::move(to));
  sink->report_no_changes();
  node.database().query(std::move(query), std::move(sink));
}

QueryOfCopy accept_query_of_copy(LocalNode& node, net::Request& request,
                                 const std::shared_ptr<net::Reply>& reply) {
  const RequestOptions options(request.parameters, node.counters());
  std::optional<execution::Query> query = accept_query(node, request, options, *reply);
  if (!query) return {};
  return [&node, &served_by = node.served_by(request), options, reply,
          query = *std::move(query)](sqlite::Connection& connection) {
    Status failure;
    const std::unique_ptr<ReadReply> sink = make_query_reply(
        {options, reply, served_by, [&failure](const Status& why) { failure = why; }});
    sink->leave_out_of_metrics();
    reply->stop_switch().connect();
    sqlite::StatementCache cache;
    execution::QueryRunner runner(connection, cache, node.clock(),
                                  execution::QueryRunner::Writes::kFail,
                                  node.database().slow_log());
    const TimePoint deadline =
        query.timeout > Nanos(0) ? later(node.clock().now(), query.timeout) : TimePoint::max();
    std::optional<MemoryBudget::Share> memory;
    if (MemoryBudget* budget = node.memory().options().budget) memory.emplace(*budget);
    const Status status = runner.run(query, deadline, *sink, memory ? &*memory : nullptr);
    memory.reset();
    sink->finished(status, {});
    return failure;
  };
}

bool refuses_query(LocalNode& node, net::Request& request, net::Reply& reply) {
  // Release 0.8.0 as the leader would respond with JSON.
  if (!asks_for_csv(request.parameters) || !node.is_open() || node.member().is_leader())
    return false;
  const Status level = requests::has_level(node.member(), command::kNinthLevel);
  return !level.ok() && refuse_with(retry_later(level.text()), reply);
}

Operation query_operation() {
  return {.refuses = refuses_query, .run = query_here, .proxy_options = read_proxy_options};
}

Operation unified_operation() {
  return {.refuses = refuses_unified,
          .run = unified_here,
          .proxy_options = write_proxy_options,
          .statements = unified_statements,
          .runs_reads = true};
}

namespace {

// Why a script with this statement may not do what its author means; empty if there is no reason.
// Unlike sqlite::syntax_error(), this reads on where the present schema has an objection.
std::string_view script_error(BytesView statement) {
  if (statement.ends_with(';')) statement.remove_suffix(1);
  sqlite::Grammar grammar;
  while (!statement.empty()) {
    const BytesView line = take_until(statement, '\n');
    if (sqlite::is_terminator_line(line) && grammar.is_complete()) return "line with only GO or /";
    grammar.add(line);
  }
  grammar.add("/**/");  // SQLite accepts a last comment without its end
  return grammar.is_complete() ? "" : "syntax error";
}

Bytes statement_analysis(sqlite::Connection& connection, BytesView sql, bool is_of_script) {
  JsonMembers members;
  members.add("original", sql);
  if (const std::optional<std::string> error = sqlite::syntax_error(connection, sql)) {
    members.add("error", *error);
  } else {
    members.add("rewritten", sql);
  }
  if (is_of_script) members.add_unless_empty("script_error", script_error(sql));
  return members.to_json();
}

net::Response analysis_of(BytesView encoded, const RequestOptions& options, bool splits,
                          sqlite::Connection& connection) {
  const std::optional<command::Command> decoded = command::decode_command(encoded);
  CHECK(decoded && decoded->requests.size() == 1);
  command::RequestReader texts(decoded->requests.front());
  Bytes json = "{\"results\":[";
  while (texts.next()) {
    for (const BytesView sql :
         splits ? sql::split_statements(texts.sql()) : std::vector{texts.sql()}) {
      if (json.back() != '[') json += ',';
      json += statement_analysis(connection, sql, splits);
    }
  }
  json += ']';
  if (const std::optional<double> seconds = options.envelope().seconds) {
    json += ",\"time\":";
    append_json_real(json, *seconds);
  }
  json += '}';
  return json_response(std::move(json), options.format.pretty);
}

}  // namespace

void analyze_sql(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  const net::Parameters& parameters = request.parameters;
  const RequestOptions options(parameters, node.counters());
  if (request.method == "GET" && !parameters.has("q")) {
    return reply->send(net::Response::text(400, "query not specified"));
  }
  Result<requests::Statements> parsed = parse_statements(
      node, request, options.flags, {.may_write = false, .texts = requests::Texts::kAsSent});
  if (!parsed.ok()) return reply->send(net::Response::text(400, parsed.error().text()));
  if (parsed->count == 0) return reply->send(net::Response::text(400, "no statements"));
  if (!node.is_open()) return reply->send(not_open_yet());
  node.database().on_reader(
      [options, reply, splits = parameters.has("split"),
       encoded = std::move(parsed->encoded)](const Result<execution::ReaderPool::Reader>& reader) {
        if (!reader.ok()) return reply->send(net::Response::text(503, reader.error().text()));
        reply->send(analysis_of(encoded, options, splits, reader->connection()));
      });
}

}  // namespace rqlite::http
