#include "tools/shell/history_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "common/base/text.h"
#include "tools/shell/json_document.h"
#include "tools/shell/script_client.h"
#include "tools/terminal/printable.h"
#include "tools/terminal/progress_bar.h"

namespace rqlite::shell {
namespace {

constexpr std::chrono::milliseconds kJobPollInterval{500};

std::string jobs_path(const HistoryJob& job) {
  return job.is_local ? "db/history/jobs?noleader" : "db/history/jobs";
}

Status job_refusal(const curl::Response& response, std::string_view other_permission) {
  if (response.status == 401) {
    return invalid(other_permission.empty()
                       ? "unauthorized: this needs the permission history"
                       : fmt::format("unauthorized: this needs the permissions history and {}",
                                     other_permission));
  }
  const std::string why = terminal::printable_line(trimmed(response.body));
  return response.status == 400 && !why.empty() ? invalid(why) : refusal(response.status, why);
}

// Finds a host that answers. Returns the id of its newest job, or 0.
Result<std::uint64_t> probe_history(NodeClient& node, const HistoryJob& job) {
  Result<curl::Response> response = node.send({.url = jobs_path(job)});
  if (!response.ok()) return Status(Code::kFailed, response.error().text());
  if (response->status != 200 && response->status != 404) {
    return job_refusal(*response, job.other_permission);
  }
  const Result<JsonDocument> list = JsonDocument::parse(std::move(response->body));
  if (!list.ok() || (*list)["jobs"].is_missing()) {
    return invalid(node.host() + " does not support history: it needs a newer release of rqlite++");
  }
  std::uint64_t newest = 0;
  for (const JsonView each : (*list)["jobs"].elements())
    newest = std::max(newest, count_of(each["id"]));
  return newest;
}

// Shows the first job that the node has accepted since the probe. That may rarely be another
// client's, so the line names it.
void show_job(NodeClient& node, const std::string& path, std::uint64_t after_id,
              terminal::ProgressBar& bar) {
  // After an error, the bar stays as it is: the job's own request reports a failure of the node.
  const Result<JsonDocument> list = json_in(node.ask_meanwhile(path));
  if (!list.ok()) return;
  for (const JsonView each : (*list)["jobs"].elements()) {
    if (count_of(each["id"]) <= after_id) continue;
    const std::string name = fmt::format("{}: {}", text_of(each["job"]), text_of(each["phase"]));
    return bar.show_phase(terminal::printable_line(name), count_of(each["done"]),
                          count_of(each["total"]));
  }
}

}  // namespace

Result<curl::Response> run_job(NodeClient& node, HistoryJob job) {
  using std::chrono::steady_clock;
  const Result<std::uint64_t> newest = probe_history(node, job);
  if (!newest.ok()) return newest.error();
  if (job.is_local) add_to_query(job.request.url, "noleader");
  terminal::ProgressBar bar("receiving");
  steady_clock::time_point next_poll = steady_clock::now() + kJobPollInterval;
  job.request.on_progress = [&, path = jobs_path(job)](const curl::Progress& now) {
    if (now.received > 0) return bar.show(now.received, now.to_receive);
    if (!bar.is_on_terminal() || steady_clock::now() < next_poll) return;
    show_job(node, path, *newest, bar);
    next_poll = steady_clock::now() + kJobPollInterval;
  };
  if (job.streams_to_terminal) {
    job.request.on_piece = [&bar, take = std::move(job.request.on_piece)](BytesView piece) {
      bar.clear();
      return take(piece);
    };
  }
  if (job.writes) node.close_connections();
  Result<curl::Response> response =
      node.send_once(std::move(job.request), NodeClient::Limit::kNone);
  if (!response.ok()) {
    return Status(job.writes ? Code::kUnknown : Code::kFailed, response.error().text());
  }
  const int status = response->status;
  if (status == 200 || (job.writes && status == 409)) return response;
  const Status why = job_refusal(*response, job.other_permission);
  // A proxy may send any of these after the node has received the request.
  return job.writes && status >= 500 ? Status(Code::kUnknown, why.text()) : why;
}

Result<curl::Response> read_past(NodeClient& node, const PastTarget& target, curl::Request request,
                                 std::string_view permission) {
  add_to_query(request.url, target.parameters);
  return run_job(
      node,
      {.request = std::move(request), .other_permission = permission, .is_local = target.is_local});
}

}  // namespace rqlite::shell
