#include "api/http/sql/watch.h"

#include <atomic>
#include <chrono>
#include <string>
#include <string_view>
#include <utility>

#include "api/http/made_headers.h"
#include "api/http/request_options.h"
#include "api/http/routing/last_index.h"
#include "api/http/routing/read_level.h"
#include "api/http/sql/sql_request.h"
#include "api/http/sql/watched_query.h"
#include "common/base/text.h"
#include "common/net/wrapped_reply.h"
#include "services/watch/events.h"
#include "services/watch/service.h"
#include "storage/replica/database.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::http {
namespace {

constexpr std::size_t kWatchedRequestBytesMax = 256 << 10;
// For a leader to apply what it has committed.
constexpr Nanos kCatchUpTimeout = std::chrono::seconds(5);

net::Response event_stream_head() {
  return {.content_type = "text/event-stream",
          // Without the second field, nginx holds events back until its buffer is full.
          .headers = {{"Cache-Control", "no-store"}, {"X-Accel-Buffering", "no"}},
          .body = Bytes(watch::kStreamStart)};
}

class EventSourceReply final : public net::WrappedReply {
 public:
  using WrappedReply::send;
  using WrappedReply::WrappedReply;

  void send(net::Response response) override {
    WrappedReply::send(for_event_source(std::move(response)));
  }
};

// The error is the text for the client.
Result<Bytes> watched_statements(LocalNode& node, net::Request& request) {
  // The transaction gives all statements one state.
  constexpr command::RequestFlags kFlags{.transaction = true};
  const auto of_url = [&]() -> Result<requests::Statements> {
    const command::User sender = node.users().sender_of(request);
    requests::StatementsWriter writer(kFlags);
    writer.set_user(sender.view());
    for (const std::string_view sql : request.parameters.all("q")) {
      if (sql.empty()) return invalid("query parameter not set");
      writer.begin_statement(sql);
    }
    return writer.finish();
  };
  if (request.body.size() + request.raw_query.size() > kWatchedRequestBytesMax) {
    return invalid("the request for a live query may have at most 256 KiB");
  }
  Result<requests::Statements> parsed =
      request.method == "GET"
          ? of_url()
          : parse_statements(node, request, kFlags, {.may_write = false, .takes_text = true});
  if (!parsed.ok()) return parsed.error();
  if (parsed->count == 0) return invalid("no statements");
  if (!parsed->forbidden.empty()) return invalid(parsed->forbidden);
  return std::move(parsed->encoded);
}

// Tells whether the sender of a request may still query, with the name and the limits that it had.
class AccessCheck : public std::enable_shared_from_this<AccessCheck> {
 public:
  AccessCheck(LocalNode::Users& users, const net::Request& request)
      : users_(users),
        headers_(authorization_of(request)),
        client_(request.client),
        sender_(users.sender_of(request)) {}

  watch::Access check() {
    // A grant that arrived late may be outdated. Asking again is quick, now that the hash is known.
    if (access_ != watch::Access::kGranted) return access_;
    access_ = watch::Access::kUndecided;
    net::Request head;
    head.headers = &headers_;
    head.client = client_;
    users_.may_query(head, [self = shared_from_this()](const Result<net::Request>& checked) {
      const bool is_same =
          checked.ok() && self->users_.sender_of(*checked).view().acts_as(self->sender_.view());
      self->access_ = is_same ? watch::Access::kGranted : watch::Access::kRevoked;
    });
    return access_;
  }

 private:
  LocalNode::Users& users_;
  const MadeHeaders headers_;
  const std::string client_;
  const command::User sender_;
  std::atomic<watch::Access> access_{watch::Access::kGranted};
};

// Subscribes once this node has all that is committed, so that a client which comes from another
// node never goes back in time.
void subscribe_when_current(LocalNode& node, watch::Subscription subscription) {
  auto then = [&node, kept = std::make_shared<watch::Subscription>(std::move(subscription))](
                  const Status& status) {
    if (!status.ok()) return kept->client.events->finish(watch::unavailable_event(status.text()));
    node.live_queries().add(std::move(*kept));
  };
  find_last_index(node, [&node, then = std::move(then)](const Result<raft::Index>& last) {
    if (!last.ok()) return then(last.error());
    node.database().when_readable_or_stopping(*last, kCatchUpTimeout, then);
  });
}

}  // namespace

void watch_query(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  Result<Bytes> statements = watched_statements(node, request);
  if (!statements.ok()) return reply->send(net::Response::text(400, statements.error().text()));
  if (!node.is_open()) return reply->send(not_open_yet());
  if (const Status data = node.member().has_data(); !data.ok()) {
    return reply->send(retry_later(data.text()));
  }
  const bool needs_fresh_data =
      level_of(request.parameters, node.member()) != execution::Level::kNone;
  if (needs_fresh_data && node.member().is_damaged()) {
    return reply->send(retry_later("the database of this node is being replaced"));
  }
  const auto access = std::make_shared<AccessCheck>(node.users(), request);
  watch::Subscription subscription{
      .query = watched_query(node, std::move(*statements), request.parameters),
      .client = {.events = std::make_shared<net::EventStream>(),
                 .check_access = [access] { return access->check(); },
                 .needs_fresh_data = needs_fresh_data}};
  net::Response head = event_stream_head();
  head.headers.emplace_back("X-Rqlite-Served-By", node.served_by(request));
  reply->send_events(std::move(head), subscription.client.events);
  if (needs_fresh_data) return subscribe_when_current(node, std::move(subscription));
  node.live_queries().add(std::move(subscription));
}

net::Response for_event_source(net::Response response) {
  if (response.status != 503 && response.status != 429) return response;
  net::Response stream = event_stream_head();
  stream.body += *watch::unavailable_event(trimmed(response.body, "\n"));
  return stream;
}

std::shared_ptr<net::Reply> reply_for_event_source(std::shared_ptr<net::Reply> reply) {
  return std::make_shared<EventSourceReply>(std::move(reply));
}

}  // namespace rqlite::http
