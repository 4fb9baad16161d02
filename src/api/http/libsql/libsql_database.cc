#include "api/http/libsql/libsql_database.h"

#include <algorithm>

#include "api/http/request_options.h"
#include "api/http/routing/proxy_to_leader.h"
#include "api/http/routing/read_level.h"
#include "api/http/routing/read_waits.h"
#include "cluster/port/cluster.h"
#include "common/base/memory_limit.h"
#include "common/base/text.h"
#include "services/requests/requests.h"
#include "services/transactions/transactions.h"
#include "storage/command/level.h"
#include "storage/replica/cluster_member.h"
#include "storage/replica/database.h"

namespace rqlite::http {

template <typename Outcome>
std::function<void(Result<Outcome>)> ClusterDatabase::noting_size(
    std::function<void(Result<Outcome>)> then) {
  return [this, then = std::move(then)](Result<Outcome> outcome) {
    if (outcome.ok() && outcome->result.is_large()) is_large_ = true;
    then(std::move(outcome));
  };
}

void ClusterDatabase::run(Bytes request, execution::Level level, bool reads_only,
                          requests::Requests::Then then) {
  if (Status fits = check_size(request.size(), reads_only); !fits.ok()) return then(fits);
  auto is_wanted = [reply = reply_, is_gone = is_gone_] {
    reply->stop_switch().connect();
    return !*is_gone && !reply->stop_switch().is_on();
  };
  requests::Requests::Terms terms{
      .level = level, .reads_only = reads_only, .is_wanted = std::move(is_wanted)};
  if (level == execution::Level::kLinearizable) {
    terms.post = [reply = reply_](UniqueFunction<void()> work) { reply->post(std::move(work)); };
  }
  node_.requests().run(std::move(request), terms, noting_size(std::move(then)));
}

void ClusterDatabase::call(transactions::Call call, transactions::Then then) {
  node_.transactions().call(std::move(call), noting_size(std::move(then)), is_gone_);
}

Status ClusterDatabase::check_size(std::size_t bytes, bool reads_only) const {
  if (bytes < RequestCost::kSmallBytes) return {};
  const RequestCost cost = node_.cost(RequestCost::Form::kSql, /*may_write=*/!reads_only);
  const Status fits = node_.memory().check(cost.of_size(bytes));
  return fits.ok() ? Status() : invalid(fits.text());
}

std::uint64_t ClusterDatabase::text_bytes_max(std::uint64_t results_bytes) const {
  constexpr std::uint64_t kBytesLeftForOthers = 64 << 20;
  const auto less = [](std::uint64_t bytes, std::uint64_t taken) {
    return bytes - std::min(bytes, taken);
  };
  return std::min(less(node_.memory().bytes_left(), results_bytes),
                  less(allocatable_bytes(), kBytesLeftForOthers));
}

void ClusterDatabase::let_stream(const net::Request& request, execution::Level level) {
  // A leader of an earlier release would not know all paths.
  if (!request.is_forwarded && !has_fourth_level()) return;
  level_ = level;
  is_for_leader_ =
      level != execution::Level::kNone && is_for_leader(node_, request, forwarding::Repeat::kRead);
  request_ = is_for_leader_ ? request : net::Request();
  request_->is_forwarded = request.is_forwarded;
  headers_ = request.headers->keep();
  request_->headers = headers_.get();
}

bool ClusterDatabase::stream(hrana::CursorRead read) {
  if (!request_) return false;
  const auto kept = std::make_shared<const hrana::CursorRead>(std::move(read));
  const auto read_at = [&node = node_, kept, is_gone = is_gone_](execution::Level level,
                                                                 std::shared_ptr<net::Reply> reply,
                                                                 OnRejected on_rejected) {
    node.database().query(
        {.request = kept->request, .level = level},
        hrana::make_cursor_sink(*kept, {std::move(reply), is_gone, std::move(on_rejected)},
                                node.clock()));
  };
  if (!is_for_leader_) {
    read_at(level_, reply_, refusal_of(*request_, reply_));
    return true;
  }
  const auto as_leader = [read_at, level = level_](
                             const net::Request&, std::shared_ptr<net::Reply> reply,
                             const std::optional<command::Origin>&, OnRejected on_rejected) {
    read_at(level, std::move(reply), std::move(on_rejected));
  };
  const auto forward = [&node = node_, reply = reply_, kept, as_leader](
                           net::Request& request, std::optional<TimePoint> deadline) {
    proxy_to_leader({.node = node,
                     .request = request,
                     .reply = reply,
                     .preset_type = {},
                     .repeat = forwarding::Repeat::kRead,
                     .deadline = deadline,
                     .run_here = as_leader,
                     .on_failure = [kept](const Status& why) { return kept->refused(why); }});
  };
  if (!is_for_follower(node_, *request_, {.request = {}, .level = level_})) {
    forward(*request_, std::nullopt);
    return true;
  }
  const auto here = [read_at, reply = reply_](const net::Request&, OnRejected on_rejected) {
    read_at(execution::Level::kNone, reply, std::move(on_rejected));
  };
  read_on_follower(node_, std::move(*request_), reply_, here, forward);
  return true;
}

bool ClusterDatabase::has_fourth_level() const {
  return node_.member().level() >= command::kFourthLevel;
}

void ClusterDatabase::post(UniqueFunction<void()> work) {
  is_large_ ? reply_->post_long(std::move(work)) : reply_->post(std::move(work));
}

Status serves_libsql(const LocalNode& node) {
  return node.is_open() ? node.cluster()->takes_writes()
                        : Status(Code::kUnavailable, "store not open");
}

Status check_libsql_headers(const net::Headers& headers) {
  if (headers.values("X-Turso-Encryption-Key").empty()) return {};
  return invalid("this server does not encrypt its data with a client's key");
}

hrana::Client libsql_client(LocalNode& node, const net::Request& request,
                            const hrana::Endpoint& endpoint) {
  return {.user = node.users().user_of(request),
          .sender = node.users().sender_of(request),
          .copies = node.options().copies,
          .level = level_named(endpoint.level, node.member())};
}

std::vector<std::string_view> AuthorizationHeader::values(std::string_view name) const {
  if (value_.empty() || !equal_ignoring_case(name, "Authorization")) return {};
  return {value_};
}

}  // namespace rqlite::http
