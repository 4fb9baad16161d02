#include "api/http/history/history_job.h"

#include <chrono>
#include <utility>

#include "api/http/request_options.h"
#include "api/http/routing/proxy_to_leader.h"
#include "api/http/routing/shared_request.h"
#include "cluster/forwarding/forwarder.h"
#include "cluster/port/cluster.h"
#include "services/requests/requests.h"
#include "storage/command/level.h"
#include "storage/replica/cluster_member.h"

namespace rqlite::http {
namespace {

// How long a request waits for an election, and for the new leader to catch up.
constexpr Nanos kHistoryLeaderWaitMax = std::chrono::seconds(5);

void answer_from_history_by(TimePoint deadline, LocalNode& node, net::Request& request,
                            const std::shared_ptr<net::Reply>& reply, HistoryHere here);

void await_history_leader(TimePoint deadline, LocalNode& node, net::Request& request,
                          const std::shared_ptr<net::Reply>& reply, HistoryHere here) {
  const auto kept = share(std::move(request));
  node.cluster()->forwarder().await_next_leader(
      deadline, [deadline, &node, kept, reply, here](bool has_leader) {
        if (!has_leader) {
          return reply->send(node.member().is_leader() ? retry_later("store not ready")
                                                       : leader_not_found(node.counters()));
        }
        reply->post([deadline, &node, kept, reply, here] {
          answer_from_history_by(deadline, node, *kept, reply, here);
        });
      });
}

void answer_from_history_by(TimePoint deadline, LocalNode& node, net::Request& request,
                            const std::shared_ptr<net::Reply>& reply, HistoryHere here) {
  using Place = forwarding::Forwarder::Place;
  const Place place = request.parameters.has("noleader")
                          ? Place::kHere
                          : node.cluster()->forwarder().place_of_ready_leader();
  if (place == Place::kNotYet) return await_history_leader(deadline, node, request, reply, here);
  // Below that level, the leader may run a release that ignores `at` and returns the present.
  if (const Status level = requests::has_level(node.member(), command::kFourthLevel); !level.ok()) {
    return reply->send(
        net::Response::text(level.code() == Code::kNoLeader ? 503 : 501, level.text()));
  }
  if (place == Place::kHere) return here(node, request, reply);
  if (request.is_forwarded) return reply->send(retry_later("the leader has changed"));
  const bool may_write = request.method != "GET" && !request.path.starts_with("/db/query");
  proxy_to_leader({.node = node,
                   .request = request,
                   .reply = reply,
                   .preset_type = {},
                   .repeat = forwarding::Repeat::kOnce,
                   .ends_with_client = true,
                   .is_long = true,
                   .on_failure = [may_write](const Status& why) {
                     return may_write ? history_failure(why) : retry_later(why.text());
                   }});
}

// `has_others`: other members could be asked.
net::Response failed_history_job(const Status& why, const history::Service::Context& context,
                                 bool has_others) {
  // Not 503, after which clients try again.
  if (!context.progress().check().ok() && why.code() != Code::kUnknown) {
    return net::Response::text(410,
                               "the job was cancelled: by an operator, because its history was "
                               "erased or has expired, because the disk is nearly full, or because "
                               "the node stops");
  }
  if (!context.has_missed() || !has_others) return history_failure(why);
  return history_failure(
      {why.code(),
       why.text() + " (this is the leader's history: ask another member with noleader)"});
}

}  // namespace

void answer_from_history(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply,
                         HistoryHere here) {
  if (!node.is_open()) return reply->send(not_open_yet());
  answer_from_history_by(node.clock().now() + kHistoryLeaderWaitMax, node, request, reply, here);
}

void run_history_job(LocalNode& node, const net::Request& request,
                     const std::shared_ptr<net::Reply>& reply, std::string description,
                     HistoryJob job, history::Jobs::Lane lane) {
  const auto progress = std::make_shared<history::Progress>();
  reply->on_gone([progress] { progress->cancel(); });
  const bool has_others =
      !request.parameters.has("noleader") && node.member().membership().entries().size() > 1;
  auto answer = [reply, has_others, job = std::move(job)](history::Service::Context& context) {
    // A client that does not read must not keep the job, and its copy of the database.
    const history::Progress::Interruptible cuts(context.progress(),
                                                [&reply] { reply->cut_body(); });
    Status status = context.progress().check();
    if (status.ok()) status = job(context);
    if (!status.ok()) reply->send(failed_history_job(status, context, has_others));
  };
  const Status submitted =
      node.history().submit(std::move(description), node.users().sender_of(request).name, progress,
                            std::move(answer), lane);
  if (!submitted.ok()) reply->send(history_failure(submitted));
}

net::Response history_failure(const Status& why) {
  switch (why.code()) {
    case Code::kInvalid:
      return net::Response::text(400, why.text());
    case Code::kTooLarge:
      return net::Response::text(413, why.text());
    case Code::kNotLeader:
    case Code::kNoLeader:
    case Code::kUnavailable:
    case Code::kFull:
      return retry_later(why.text());
    case Code::kDeadline:
      return net::Response::text(504, why.text());
    case Code::kDiskFull:
      return net::Response::text(507, why.text());
    case Code::kOk:
    case Code::kUnknown:
    case Code::kFailed:
    case Code::kSuperseded:
      break;
  }
  return net::Response::text(500, as_outcome(why).text());
}

}  // namespace rqlite::http
