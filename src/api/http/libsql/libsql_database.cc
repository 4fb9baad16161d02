#include "api/http/libsql/libsql_database.h"

#include <algorithm>
#include <functional>

#include "api/http/request_options.h"
#include "api/http/routing/read_level.h"
#include "api/http/routing/router.h"
#include "cluster/port/cluster.h"
#include "common/base/memory_limit.h"
#include "services/requests/requests.h"
#include "services/transactions/transactions.h"
#include "storage/command/level.h"
#include "storage/replica/database.h"
#include "storage/replica/members/cluster_member.h"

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
  auto is_wanted = [reply = reply_] {
    reply->stop_switch().connect();
    return !reply->stop_switch().is_on();
  };
  requests::Requests::Terms terms{.level = level,
                                  .reads_only = reads_only,
                                  .is_wanted = std::move(is_wanted),
                                  .client_gone = ends_reads_};
  if (level == execution::Level::kLinearizable) {
    terms.post = [reply = reply_](std::move_only_function<void()> work) {
      reply->post(std::move(work));
    };
  }
  node_.requests().run(std::move(request), terms, noting_size(std::move(then)));
}

void ClusterDatabase::call(transactions::Call call, transactions::Then then) {
  call.client_gone = ends_reads_;
  node_.transactions().call(std::move(call), noting_size(std::move(then)), gone_);
}

Status ClusterDatabase::check_size(std::size_t bytes, bool reads_only) const {
  if (bytes < RequestCost::kSmallBytes) return {};
  const RequestCost cost = node_.cost(RequestCost::Form::kSql, /*may_write=*/!reads_only);
  const Status fits = node_.memory().check(cost.of_size(bytes));
  return fits.ok() ? Status() : invalid(fits.text());
}

std::uint64_t ClusterDatabase::text_bytes_max(std::uint64_t results_bytes) const {
  const std::uint64_t left = node_.memory().bytes_left();
  return std::min(left - std::min(left, results_bytes), spare_memory_bytes());
}

void ClusterDatabase::let_stream(const net::Request& request, execution::Level level) {
  stream_level_ = level;
  if (reads_here(node_, request, level)) {
    on_rejected_ = rejection_to_sender(request, reply_);
  } else {
    to_route_ = make_pending(node_, net::Request(request), reply_);
  }
}

bool ClusterDatabase::stream(hrana::CursorRead read) {
  if (!stream_level_) return false;
  const auto cursor = std::make_shared<const hrana::CursorRead>(std::move(read));
  const auto run = [cursor, level = *stream_level_, gone = gone_](
                       LocalNode& node, const net::Request&, std::shared_ptr<net::Reply> reply,
                       Attempt attempt) {
    node.database().query(
        {.request = cursor->request, .level = attempt.is_current ? execution::Level::kNone : level},
        hrana::make_cursor_sink(*cursor, {std::move(reply), gone, std::move(attempt.on_rejected)},
                                node.clock()));
  };
  if (!to_route_) {
    run(node_, {}, reply_, {.on_rejected = on_rejected_});
    return true;
  }
  const auto proxy_options = [cursor](LocalNode&, const net::Request&) {
    return ProxyOptions{.on_failure = [cursor](const Status& why) { return cursor->refused(why); },
                        .ends_with_client = true};
  };
  route_read(std::make_shared<Operation>(Operation{.run = run, .proxy_options = proxy_options}),
             to_route_, *stream_level_);
  return true;
}

std::optional<bool> ClusterDatabase::first_foreign_keys() const {
  if (command::libsql_enforces_foreign_keys(node_.member().founding_level())) return true;
  return std::nullopt;
}

void ClusterDatabase::post(std::move_only_function<void()> work) {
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
  execution::Level level = level_named(endpoint.level, node.member());
  if (level == execution::Level::kStrong && node.users().only_reads(request)) {
    level = execution::Level::kLinearizable;
  }
  return {.user = node.users().user_of(request),
          .sender = node.users().sender_of(request),
          .copies = node.options().copies,
          .level = level};
}

}  // namespace rqlite::http
