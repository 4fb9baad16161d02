#include "api/http/history/history_job.h"

#include <utility>

#include "api/http/request_options.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::http {
namespace {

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

ProxyOptions history_proxy_options(LocalNode&, const net::Request& request) {
  const bool may_write = request.method != "GET" && !request.path.starts_with("/db/query");
  const auto on_failure = [may_write](const Status& why) {
    return may_write ? history_failure(why) : retry_later(why.text());
  };
  return {.on_failure = on_failure, .ends_with_client = true, .is_long = true};
}

}  // namespace

Operation history_operation(decltype(Operation::run) run, decltype(Operation::refuses) refuses) {
  return {.refuses = refuses, .run = std::move(run), .proxy_options = history_proxy_options};
}

void run_history_job(LocalNode& node, const net::Request& request,
                     const std::shared_ptr<net::Reply>& reply, std::string description,
                     HistoryJob job, history::Jobs::Lane lane) {
  const auto progress = std::make_shared<history::Progress>();
  reply->on_gone([progress] { progress->cancel(); });
  const bool has_others =
      !request.parameters.has("noleader") && node.member().membership().entries().size() > 1;
  auto answer = [reply, has_others,
                 job = std::move(job)](history::Service::Context& context) mutable {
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
    case Code::kDenied:
      break;
  }
  return net::Response::text(500, as_outcome(why).text());
}

}  // namespace rqlite::http
