#include "api/http/sql/cancel.h"

#include <memory>
#include <string_view>
#include <utility>

#include "api/http/activity.h"
#include "common/base/log.h"
#include "services/requests/requests.h"
#include "storage/command/level.h"
#include "storage/command/request.h"
#include "storage/replica/database.h"
#include "storage/replica/propose/long_writes.h"

namespace rqlite::http {
namespace {

net::Response failure(const Status& why) { return retry_later(why.text()); }

ProxyOptions proxy_options(LocalNode&, const net::Request&) { return {.on_failure = failure}; }

bool refuses_until_open(LocalNode& node, net::Request&, net::Reply& reply) {
  return !node.is_open() && refuse_with(not_open_yet(), reply);
}

void cancel(LocalNode& node, const net::Request& request, const replica::LongWrites::Match& match,
            std::shared_ptr<net::Reply> reply, Attempt attempt) {
  node.database().cancel(
      match, [who = node.users().describe(request), reply = std::move(reply),
              on_rejected = std::move(attempt.on_rejected)](const Result<bool>& is_cancelled) {
        if (!is_cancelled.ok()) {
          const Status& why = is_cancelled.error();
          return on_rejected ? on_rejected(why) : reply->send(failure(why));
        }
        if (!*is_cancelled) return reply->send(net::Response::text(404, "no such long write runs"));
        log("http", "{} has cancelled a write", who);
        reply->send(net::Response::json("{}"));
      });
}

// A read may run on any node that the request passes.
bool stops_read_or_refuses(LocalNode& node, net::Request& request, net::Reply& reply) {
  const std::string_view key = request.parameters.text("key", "");
  if (key.empty())
    return refuse_with(net::Response::text(400, "the parameter key is missing"), reply);
  if (node.activity().stop_read(node.users().name_of(request), key))
    return refuse_with(net::Response::json("{}"), reply);
  return refuses_until_open(node, request, reply);
}

void cancel_by_key(LocalNode& node, net::Request& request, std::shared_ptr<net::Reply> reply,
                   Attempt attempt) {
  const command::User sender = node.users().sender_of(request);
  const auto match = [&](raft::Index, BytesView write) {
    const command::RequestReader reader(write);
    return reader.key() == request.parameters.text("key", "") && reader.user().name == sender.name;
  };
  cancel(node, request, match, std::move(reply), std::move(attempt));
}

void cancel_by_name(LocalNode& node, net::Request& request, std::shared_ptr<net::Reply> reply,
                    Attempt attempt) {
  // An open entry has one request.
  const auto match = [&request](raft::Index index, BytesView) {
    return index != raft::Index() &&
           request.parameters.text("stop", "") == index.to_string() + ".1";
  };
  cancel(node, request, match, std::move(reply), std::move(attempt));
}

}  // namespace

Operation cancel_by_key_operation() {
  return {.refuses = stops_read_or_refuses, .run = cancel_by_key, .proxy_options = proxy_options};
}

bool stops_a_write(const net::Request& request) {
  return request.method == "POST" &&
         request.parameters.text("stop", "").find('.') != std::string_view::npos;
}

Operation cancel_by_name_operation() {
  return {.refuses = refuses_until_open, .run = cancel_by_name, .proxy_options = proxy_options};
}

}  // namespace rqlite::http
