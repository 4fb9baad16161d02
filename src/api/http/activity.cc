#include "api/http/activity.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/http/local_node.h"
#include "api/mcp/protocol.h"
#include "common/base/duration.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "common/json/json.h"
#include "storage/execution/slowest_statements.h"
#include "storage/replica/store.h"

namespace rqlite::http {

using json::JsonTree;

namespace {

constexpr std::size_t kShown = 10;
constexpr std::size_t kSqlBytesMax = 300;
constexpr std::size_t kSweptAtLeast = 64;

std::string name_of(const net::Request& request, std::string_view user) {
  return user.empty() ? request.client : fmt::format("{} at {}", user, request.client);
}

// Exists for as long as a request is being answered. That ends after the client has its answer, so
// it keeps its threshold: the client's next request may have changed that of the slow log.
class Watched {
 public:
  Watched(const Clock& clock, Nanos threshold, const net::Request& request, std::string_view user,
          std::shared_ptr<net::Reply> reply)
      : reply_(std::move(reply)),
        clock_(clock),
        threshold_(threshold),
        began_(clock.now()),
        what_(request.method + " " + request.path),
        who_(name_of(request, user)),
        statement_(first_statement(request)) {}
  ~Watched() {
    const Nanos took = clock_.now() - began_;
    if (took < threshold_) return;
    log("http", "slow request, {}: {} by {}{}{}",
        format_duration(std::chrono::round<std::chrono::microseconds>(took)), what_, who_,
        statement_.empty() ? "" : ": ", statement_);
  }
  Watched(const Watched&) = delete;

  [[nodiscard]] net::Reply* reply() const { return reply_.get(); }

 private:
  const std::shared_ptr<net::Reply> reply_;
  const Clock& clock_;
  const Nanos threshold_;
  const TimePoint began_;
  const std::string what_;
  const std::string who_;
  const std::string statement_;
};

// The parameter `q`, or the body. If its list begins with a session, only what follows that.
BytesView statements_of(const net::Request& request) {
  const BytesView body = request.body;
  if (body.empty()) return request.parameters.text("q", "");
  if (!request.parameters.has("session")) return body;
  std::size_t end = body.find('"') + 1;
  while (end < body.size() && body[end] != '"') end += body[end] == '\\' ? 2U : 1U;
  return body.substr(std::min(body.find(',', end), body.size()));
}

// The first statement in the start of statements_of().
Bytes first_sql(Bytes start) {
  std::size_t quote = start.find_first_not_of(" \t\r\n[,");
  const bool is_list = start.find_first_of("[,") < quote;
  if (!is_list && quote != Bytes::npos && start[quote] == '{') {
    // Of libSQL's clients. Its baton, which is a secret, may come first.
    constexpr std::string_view kField = "\"sql\"";
    const std::size_t field = start.find(kField);
    quote = field == Bytes::npos ? field : start.find_first_not_of(": ", field + kField.size());
    if (quote == Bytes::npos || start[quote] != '"') return "";
  } else if (!is_list || quote == Bytes::npos || start[quote] != '"') {
    return start;
  }
  // This string is the first statement. Its parameters, which may be personal data, follow.
  start += R"("")";  // ends a string that is cut off, even after a backslash
  Bytes sql;
  (void)decode_json_string(&start[quote + 1], sql);  // if an escape is invalid, up to there
  // A batch of libSQL's clients is known by the statement after its BEGIN.
  if (is_list || !sql.starts_with("BEGIN")) return sql;
  const Bytes next = first_sql("{" + start.substr(quote));
  return next.empty() ? sql : next;
}

JsonTree seconds(Nanos time) { return std::chrono::duration<double>(time).count(); }

}  // namespace

Activity::Activity(const Clock& clock, execution::SlowLog slow_log)
    : clock_(clock),
      slow_log_(slow_log),
      last_id_(static_cast<std::uint64_t>(clock.wall_now().time_since_epoch() /
                                          std::chrono::microseconds(1))) {}

void Activity::note_write(const net::Request& request, std::string_view user) {
  const std::string name = name_of(request, user);
  MutexLock lock(mutex_);
  writes_.add(name, 1);
}

std::shared_ptr<net::Reply> Activity::watch(const net::Request& request, std::string_view user,
                                            std::shared_ptr<net::Reply> reply) const {
  const Nanos threshold = slow_log_.threshold();
  if (threshold <= Nanos::zero()) return reply;
  // Health checks and scrapes would fill a log of all statements.
  if (threshold == Nanos(1) && statements_of(request).empty()) return reply;
  const auto watched =
      std::make_shared<Watched>(clock_, threshold, request, user, std::move(reply));
  return {watched, watched->reply()};
}

Activity::Head::Head(const net::Request& request, std::string_view user,
                     const std::shared_ptr<net::Reply>& reply)
    : reply_(reply), user_(user), client_(request.client), is_forwarded_(request.is_forwarded) {
  bytes_ = statements_of(request).copy(start_.data(), start_.size());
  for (const std::string_view name : request.headers->values(mcp::kToolHeader)) {
    tool_ = mcp::find_tool(name);
  }
  for (const std::string_view key : request.headers->values("Idempotency-Key")) key_ = key;
}

void Activity::list_if_running(const Head& head) {
  if (head.reply_.expired()) return;
  const TimePoint now = clock_.now();
  MutexLock lock(mutex_);
  if (running_.size() >= sweep_at_) forget_answered();
  running_.push_back({++last_id_, head.reply_, now, head.user_, head.client_, head.key_,
                      head.is_forwarded_, head.tool_, Bytes(head.start_.data(), head.bytes_)});
}

// Called when the list has doubled, so that a request costs little on average.
void Activity::forget_answered() {
  std::erase_if(running_, [](const Running& each) { return each.reply.expired(); });
  sweep_at_ = 2 * running_.size() + kSweptAtLeast;
}

JsonTree Activity::report(const replica::Store::Applying& applying) {
  const TimePoint now = clock_.now();
  std::vector<JsonTree> running;
  std::vector<std::shared_ptr<net::Reply>> replies;  // so that none is destroyed under the lock
  bool seeks_write = applying && applying->is_open;
  {
    MutexLock lock(mutex_);
    forget_answered();
    for (const Running& each : running_) {
      JsonTree& tree = running.emplace_back();
      tree["id"] = each.id;
      const auto& reply = replies.emplace_back(each.reply.lock());
      Bytes sql = reply ? reply->stop_switch().step() : Bytes();
      if (sql.empty()) sql = first_sql(each.start);
      tree["sql"] = sql;
      if (reply && reply->stop_switch().is_connected()) {
        tree["stop"] = std::to_string(each.id);
      } else if (seeks_write && sql.find(applying->first_sql) != Bytes::npos) {
        // An entry does not name its HTTP request, so this takes the oldest one with its text.
        tree["stop"] = applying->name();
        seeks_write = false;
      }
      tree["user"] = each.user;
      tree["client"] = each.client;
      tree["forwarded"] = each.is_forwarded;
      if (each.tool != nullptr) tree["mcp_tool"] = each.tool->name;
      tree["seconds"] = seconds(now - each.began);
    }
  }
  std::vector<JsonTree> slowest;
  for (const auto& each : execution::SlowestStatements::of_process().entries(now)) {
    JsonTree& tree = slowest.emplace_back();
    tree["sql"] = each.sql;
    tree["kind"] = each.kind;
    tree["seconds"] = seconds(each.took);
    tree["total_seconds"] = seconds(each.total);
    tree["runs"] = std::max<std::uint64_t>(each.runs, 1);
    tree["ended_seconds_ago"] = seconds(now - each.last);
    if (each.was_stopped) tree["stopped"] = true;
  }
  JsonTree tree;
  tree["running"] = JsonTree::array(std::move(running));
  tree["slowest"] = JsonTree::array(std::move(slowest));
  if (!applying) return tree;
  JsonTree& write = tree["applying"];
  write["request"] = applying->name();
  write["sql"] = applying->sql;
  write["user"] = applying->user;
  write["seconds"] = seconds(applying->time);
  write["long"] = applying->is_open;
  return tree;
}

Activity::Stop Activity::stop(std::uint64_t id) {
  std::shared_ptr<net::Reply> reply;
  {
    MutexLock lock(mutex_);
    const auto found = std::ranges::find(running_, id, &Running::id);
    if (found != running_.end()) reply = found->reply.lock();
  }
  if (!reply) return Stop::kUnknown;
  return reply->stop_switch().turn_on() ? Stop::kDone : Stop::kImpossible;
}

bool Activity::stop_read(std::string_view user, std::string_view key) {
  std::vector<std::shared_ptr<net::Reply>> replies;
  {
    MutexLock lock(mutex_);
    for (const Running& each : running_) {
      if (each.key == key && each.user == user) replies.push_back(each.reply.lock());
    }
  }
  return std::ranges::any_of(
      replies, [](const auto& reply) { return reply && reply->stop_switch().turn_on(); });
}

std::vector<TopList::Entry> Activity::writers() {
  MutexLock lock(mutex_);
  return writes_.highest(kShown);
}

void activity(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  Activity& activity = node.activity();
  if (request.method == "GET") {
    replica::Store* store = node.store();
    const JsonTree report = activity.report(store != nullptr ? store->applying() : std::nullopt);
    return reply->send(net::Response::json(report.to_json()));
  }
  const std::uint64_t id = to_number(request.parameters.text("stop", "")).value_or(0);
  if (id == 0) return reply->send(net::Response::text(400, "the parameter stop needs an id"));
  switch (activity.stop(id)) {
    case Activity::Stop::kDone:
      log("http", "a running read was stopped through /activity");
      return reply->send(net::Response::json("{}"));
    case Activity::Stop::kImpossible:
      return reply->send(net::Response::text(
          409,
          "an id stops only a read outside a transaction. A long write is cancelled by its name "
          "in 'applying'"));
    case Activity::Stop::kUnknown:
      return reply->send(net::Response::text(404, "no request with this id runs"));
  }
}

void slow_query(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  if (request.method == "POST") {
    if (!request.parameters.has("threshold")) {
      return reply->send(net::Response::text(400, "the parameter threshold is missing"));
    }
    const std::chrono::nanoseconds threshold = request.parameters.duration("threshold", {});
    if (threshold.count() < 0) {
      return reply->send(net::Response::text(400, "threshold must not be negative"));
    }
    execution::SlowLog::change_threshold(threshold);
    log("http", "-slow-query is now {}", format_duration(threshold));
  }
  JsonTree tree;
  tree["threshold"] = format_duration(node.activity().slow_log().threshold());
  reply->send(net::Response::json(tree.to_json()));
}

std::string first_statement(const net::Request& request) {
  return execution::one_line(first_sql(Bytes(statements_of(request).substr(0, 4 * kSqlBytesMax))),
                             kSqlBytesMax);
}

}  // namespace rqlite::http
