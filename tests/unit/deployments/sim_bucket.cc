#include "deployments/sim_bucket.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <set>
#include <string_view>
#include <utility>

#include "common/base/log.h"
#include "common/base/text.h"
#include "deployments/scheduler.h"
#include "services/backup/storage.h"

namespace rqlite::deployments {
namespace {

using namespace std::chrono_literals;

curl::Response response_of(int status, Bytes body = {}, curl::Headers headers = {}) {
  return {status, std::move(headers), std::move(body), ""};
}

std::string decoded(std::string_view text) {
  std::string plain(take_until(text, '%'));
  while (!text.empty()) {
    plain += static_cast<char>(std::stoi(std::string(text.substr(0, 2)), nullptr, 16));
    text.remove_prefix(2);
    plain += take_until(text, '%');
  }
  return plain;
}

Bytes body_of(const curl::Request& request) {
  if (!request.upload) return request.body;
  Bytes body(request.upload->size, '\0');
  CHECK(body.empty() || *request.upload->read(0, body.data(), body.size()) == body.size());
  return body;
}

std::string tag_of(const Bytes& content) {
  std::string tag;
  for (const char c : backup::md5_of(content))
    tag += fmt::format("{:02x}", static_cast<unsigned char>(c));
  return '"' + tag + '"';
}

// A link that becomes fast again carries the rest at once.
Nanos transfer_time(const Link& link, std::size_t bytes) {
  const Nanos slow_for = link.slow_until - scheduler::elapsed();
  if (slow_for <= 0s) return 0s;
  const std::int64_t shared_bytes =
      static_cast<std::int64_t>(bytes) * (link.requests_under_way + 1);
  return std::min(slow_for, Nanos(1s) * shared_bytes / link.bytes_per_second);
}

}  // namespace

std::optional<Fault> SimBucket::draw_fault(const curl::Request& request, const Link& link) {
  if (scheduler::elapsed() >= link.bad_until || (link.only_uploads && request.method != "PUT") ||
      !random_.chance(link.share)) {
    return std::nullopt;
  }
  return link.fault.value_or(static_cast<Fault>(random_.below(kFaults)));
}

Result<curl::Response> SimBucket::send(const curl::Request& request, Link& link, Pause& pause) {
  const Status canceled(Code::kUnavailable, "canceled");
  if (pause.is_stopped()) return canceled;
  std::string_view url = request.url;
  url.remove_prefix(std::string_view(kEndpoint).size() + 1);
  std::string_view path = take_until(url, '?');
  take_until(path, '/');  // the bucket
  const auto call = std::make_shared<Call>(Call{request.method, decoded(path), std::string(url),
                                                response_of(0, body_of(request), request.headers)});

  const TimePoint deadline =
      request.timeout > 0s ? system_clock().now() + request.timeout : TimePoint::max();
  // Returns whether the request has lasted for `time`.
  const auto lasts = [&](Nanos time) {
    const TimePoint end = system_clock().now() + time;
    (void)pause.wait([] { return false; }, std::min(end, deadline));
    return !pause.is_stopped() && end <= deadline;
  };
  const auto cut_short = [&] {
    return pause.is_stopped() ? canceled : Status(Code::kDeadline, "timeout");
  };
  // Bytes on a slow link move all the time, so only `timeout` limits their transfer.
  const auto transfers = [&](const Bytes& body) {
    const Nanos time = transfer_time(link, body.size());
    if (time == 0s) return true;
    link.disturbed_until = std::max(link.disturbed_until, scheduler::elapsed() + time);
    link.requests_under_way++;
    const bool is_complete = lasts(time);
    link.requests_under_way--;
    return is_complete;
  };
  if (!transfers(call->message.body)) return cut_short();

  const std::optional<Fault> fault = draw_fault(request, link);
  const Nanos now = scheduler::elapsed();
  const Nanos delay = any_time(random_, 1s, link.delay_max);
  const bool is_late = fault == Fault::kArrivesLate || fault == Fault::kTakesEffectSlowly;
  const Nanos takes_effect = is_late ? delay : any_time(random_, 1ms, 30ms);
  const bool is_slow = fault == Fault::kHangs || fault == Fault::kResponseIsSlow;
  const Nanos responds = is_slow ? delay : takes_effect + any_time(random_, 1ms, 30ms);
  call->begins = fault == Fault::kTakesEffectSlowly ? now : now + takes_effect;
  if (fault != Fault::kRefused && fault != Fault::kHangs)
    arriving_.emplace(now + takes_effect, call);
  if (fault) link.disturbed_until = std::max(link.disturbed_until, now + responds);

  const Nanos patience =
      request.stall_timeout > 0s ? request.stall_timeout + request.relay_time : responds;
  const bool has_response = lasts(std::min(patience, responds)) && responds <= patience;
  catch_up();
  if (!has_response || !transfers(call->response.body)) return cut_short();
  if (fault == Fault::kHangs || fault == Fault::kResponseIsLost)
    return Status(Code::kUnavailable, "the connection broke");
  if (request.on_piece && call->response.status == 200)
    RETURN_IF_ERROR(request.on_piece(std::exchange(call->response.body, {})));
  return call->response;
}

void SimBucket::remove(const std::string& name) {
  catch_up();
  objects_.erase(name);
}

void SimBucket::catch_up() {
  static const bool shows_requests = std::getenv("RQLITE_SHOW_REQUESTS") != nullptr;
  while (!arriving_.empty() && arriving_.begin()->first <= scheduler::elapsed()) {
    const std::shared_ptr<Call> call = arriving_.extract(arriving_.begin()).mapped();
    call->response = execute(*call);
    if (shows_requests && call->is_write()) {
      log("bucket", "{} {} {}: {}", call->method, call->name,
          call->name.ends_with("owner") ? trimmed(call->message.body) : "", call->response.status);
    }
  }
}

bool SimBucket::is_busy_with(const std::string& name) const {
  return std::ranges::any_of(arriving_, [&](const auto& each) {
    const Call& other = *each.second;
    return other.name == name && other.is_write() && other.begins < scheduler::elapsed();
  });
}

curl::Response SimBucket::execute(const Call& call) {
  if (call.name.empty()) return list(call.query);
  if (call.is_write() && is_busy_with(call.name)) {
    if (provider_ == Provider::kGoogle) return response_of(429);
    if (call.message.header("If-Match") || call.message.header("If-None-Match"))
      return response_of(409, "<Error><Code>ConditionalRequestConflict</Code></Error>");
  }
  if (call.method == "PUT") return put(call);
  const auto found = objects_.find(call.name);
  if (call.method == "DELETE") {
    if (found == objects_.end()) return response_of(provider_ == Provider::kGoogle ? 404 : 204);
    objects_.erase(found);
    return response_of(204);
  }
  CHECK(call.method == "GET" || call.method == "HEAD");
  if (found == objects_.end()) return response_of(404);
  return response_of(200, call.method == "GET" ? found->second.content : "", found->second.headers);
}

curl::Response SimBucket::put(const Call& call) {
  const auto old = objects_.find(call.name);
  const bool exists = old != objects_.end();
  const auto match = call.message.header("If-Match");
  if ((exists && call.message.header("If-None-Match")) ||
      (match && (!exists || *match != tag_of(old->second.content)))) {
    return response_of(412);
  }
  const Bytes& content = call.message.body;
  const auto now = std::chrono::floor<std::chrono::seconds>(system_clock().wall_now());
  curl::Headers headers{
      {"ETag", tag_of(content)},
      {"Content-Length", std::to_string(content.size())},
      {"Last-Modified", fmt::format("{:%a, %d %b %Y %H:%M:%S} GMT", fmt::gmtime(WallTime(now)))}};
  for (const auto& each : call.message.headers) {
    if (each.first.starts_with("x-amz-meta-")) headers.push_back(each);
  }
  objects_[call.name] = {content, headers};
  return response_of(200, "", {headers.front()});
}

curl::Response SimBucket::list(const std::string& query) const {
  const std::string_view parameter = "prefix=";
  const std::string prefix = decoded(query.substr(query.find(parameter) + parameter.size()));
  std::string xml = "<ListBucketResult>";
  std::set<std::string> folders;
  for (auto each = objects_.lower_bound(prefix);
       each != objects_.end() && each->first.starts_with(prefix); ++each) {
    const std::size_t slash = each->first.find('/', prefix.size());
    if (slash == std::string::npos) {
      xml += "<Contents><Key>" + each->first + "</Key></Contents>";
    } else if (const std::string folder = each->first.substr(0, slash + 1);
               folders.insert(folder).second) {
      xml += "<CommonPrefixes><Prefix>" + folder + "</Prefix></CommonPrefixes>";
    }
  }
  return response_of(200, xml + "</ListBucketResult>");
}

}  // namespace rqlite::deployments
