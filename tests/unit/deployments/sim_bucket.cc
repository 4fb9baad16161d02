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

  const std::optional<Fault> fault = draw_fault(request, link);
  const Nanos now = scheduler::elapsed();
  const Nanos delay = any_time(random_, 1s, kDelayMax - 1s);
  const Nanos arrives = fault == Fault::kArrivesLate ? delay : any_time(random_, 1ms, 30ms);
  const bool is_slow = fault == Fault::kHangs || fault == Fault::kResponseIsSlow;
  const Nanos responds = is_slow ? delay : arrives + any_time(random_, 1ms, 30ms);
  if (fault != Fault::kRefused && fault != Fault::kHangs) arriving_.emplace(now + arrives, call);
  if (fault) link.disturbed_until = std::max(link.disturbed_until, now + responds);

  const Nanos waits = request.timeout > 0s ? std::min(request.timeout, responds) : responds;
  (void)pause.wait([] { return false; }, system_clock().now() + waits);
  catch_up();
  if (pause.is_stopped()) return canceled;
  if (waits < responds) return Status(Code::kDeadline, "timeout");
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
    if (shows_requests && call->method != "GET" && call->method != "HEAD") {
      log("bucket", "{} {} {}: {}", call->method, call->name,
          call->name.ends_with("owner") ? trimmed(call->message.body) : "", call->response.status);
    }
  }
}

curl::Response SimBucket::execute(const Call& call) {
  if (call.name.empty()) return list(call.query);
  if (call.method == "PUT") return put(call);
  const auto found = objects_.find(call.name);
  if (call.method == "DELETE") {
    if (found != objects_.end()) objects_.erase(found);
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
