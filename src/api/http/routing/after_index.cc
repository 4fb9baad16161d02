#include "api/http/routing/after_index.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <utility>

#include "api/http/request_options.h"
#include "api/http/routing/last_index.h"
#include "api/http/routing/pending_request.h"
#include "common/base/text.h"
#include "storage/replica/database.h"

namespace rqlite::http {
namespace {

// Limits `timeout`, because a waiting request stays in memory even if its client has left.
constexpr Nanos kAfterWaitMax = kDefaultTimeout;
// A client may wait for one of the next writes. An index beyond these comes from another cluster.
constexpr std::uint64_t kFutureEntriesMax = 100;

bool is_far_beyond(raft::Index index, raft::Index last) {
  return index > last && index.value() - last.value() > kFutureEntriesMax;
}

}  // namespace

void read_after_index(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply,
                      std::function<void(net::Request&)> then) {
  if (!node.is_open()) return reply->send(not_open_yet());
  const raft::Index index(to_number(request.parameters.text("after", "")).value_or(0));
  replica::Database& database = node.database();
  if (database.applied_index() >= index) return then(request);
  const Nanos timeout = std::min(timeout_of(request.parameters), kAfterWaitMax);
  const auto read = make_pending(node, std::move(request), reply);
  // A request that was refused must not run later.
  const auto is_decided = std::make_shared<std::atomic<bool>>(false);
  if (is_far_beyond(index, database.applied_index())) {
    find_last_index(node, [index, reply, is_decided](const Result<raft::Index>& last) {
      if (!last.ok() || !is_far_beyond(index, *last) || is_decided->exchange(true)) return;
      reply->send(net::Response::text(
          400, fmt::format("after={} names no write of this cluster, whose last index is {}. "
                           "Indexes begin again after a restore",
                           index.value(), last->value())));
    });
  }
  database.when_applied_or_stopping(
      index, timeout,
      [&database, index, read, reply, is_decided, then = std::move(then)](const Status& status) {
        if (is_decided->exchange(true)) return;
        if (status.ok()) return reply->post([read, reply, then] { then(read->request()); });
        if (status.code() != Code::kDeadline) return reply->send(retry_later(status.text()));
        reply->send(
            retry_later(fmt::format("timeout waiting for index {}: this node has applied index {}",
                                    index.value(), database.applied_index().value())));
      });
}

}  // namespace rqlite::http
