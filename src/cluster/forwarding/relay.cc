#include "cluster/forwarding/relay.h"

#include <array>
#include <string_view>
#include <utility>

#include "cluster/forwarding/counters.h"
#include "cluster/peer/peer_protocol.h"
#include "common/base/mutex.h"
#include "common/base/text.h"

namespace rqlite::forwarding {
namespace {

// The request headers that are passed on.
constexpr std::array<std::string_view, 6> kRequestHeaders = {
    "Authorization", "Content-Type", "Idempotency-Key", "Accept", "Accept-Encoding", "Mcp-Name"};
// The response headers that are passed back. This node adds those that all its responses have.
constexpr std::array<std::string_view, 12> kResponseHeaders = {
    "Content-Type",     "X-Rqlite-Served-By",  "X-Rqlite-Sequence-Number", "Retry-After",
    "Content-Encoding", "Content-Disposition", "Idempotency-Replayed",     "Location",
    "X-Rqlite-Node",    "X-Rqlite-Error-Line", "X-Rqlite-Outcome",         "X-Rqlite-Warning"};
// Larger response bodies are streamed.
constexpr std::size_t kCollectedBytes = 256 << 10;

Status why_unanswered(const net::CallEnd& end) {
  const Code code = end.status.code();
  // A timeout on this side must not look like kDeadline from the other node.
  if (code != Code::kUnknown && code != Code::kDeadline) return end.status;
  if (end.whole) return {Code::kUnknown, end.status.text()};
  // An incomplete request is not executed.
  const Status missing(Code::kUnavailable, end.status.text());
  return end.sent ? missing.with_context("not all of the request was sent") : missing;
}

// Whether the response holds for every copy of a request. Others, such as a refused login or an
// overload, say nothing about an earlier copy.
bool is_about_all_copies(int status) { return status == 200 || status == 400 || status == 422; }

// Passes the response to the client: at once if it is small, else as a stream, on a thread that may
// wait for a slow client.
class ResponseRelay final : public net::Receiver,
                            public std::enable_shared_from_this<ResponseRelay> {
 public:
  ResponseRelay(LargeResponses& large_responses, std::shared_ptr<net::Reply> reply,
                std::shared_ptr<RelayedRequest> request, RequestKind kind)
      : large_responses_(large_responses), reply_(std::move(reply)), request_(std::move(request)) {
    response_.is_patient = kind == RequestKind::kBackup;  // as on the leader
  }

  // Sets the call that this receives the response of.
  void keep(net::CallHandle call) EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    call_ = std::move(call);
    if (is_given_up_) call_.give_up();
  }

  void head(int status, const net::HeaderFields& headers) override {
    response_.status = status;
    for (const std::string_view name : kResponseHeaders) {
      if (const auto value = net::find_field(headers, name)) {
        response_.headers.emplace_back(name, *value);
      }
    }
    if (const auto length = net::find_field(headers, "Content-Length")) {
      response_.length = to_number(*length);
    }
    if (net::find_field(headers, peer::kCodeHeader)) failure_headers_ = headers;
  }

  void piece(Bytes piece, Resume resume) override {
    if (!stream_ && response_.body.size() + piece.size() <= kCollectedBytes) {
      response_.body += piece;
      return resume();
    }
    if (!stream_) {
      auto give_up = [weak = weak_from_this()] {
        if (const auto alive = weak.lock()) alive->give_up();
      };
      stream_ =
          large_responses_.open(reply_->begin(std::exchange(response_, {})), std::move(give_up),
                                [this] { return request_->take_permit(); });
      request_ = nullptr;  // it is answered
    }
    stream_->write(std::move(piece), std::move(resume));
  }

  void finished(const net::CallEnd& end) override {
    if (stream_) return stream_->end(end.status.ok());
    if (!end.status.ok()) {
      return request_->failed(
          {.why = why_unanswered(end), .lost_connection = true, .sent = end.sent});
    }
    if (failure_headers_) {
      return request_->failed(
          {peer::failure_of_leader(response_.status, *failure_headers_, response_.body)});
    }
    if (!is_about_all_copies(response_.status) && request_->is_in_doubt()) {
      return request_->failed({{Code::kUnavailable, peer::message_in(response_.body)}});
    }
    reply_->send(std::move(response_));
  }

 private:
  void give_up() EXCLUDES(mutex_) {
    MutexLock lock(mutex_);
    is_given_up_ = true;  // keep() may not have run yet
    call_.give_up();
  }

  LargeResponses& large_responses_;
  const std::shared_ptr<net::Reply> reply_;
  std::shared_ptr<RelayedRequest> request_;
  net::Response response_;
  std::optional<net::HeaderFields> failure_headers_;  // of a failure between nodes
  std::shared_ptr<LargeResponses::Stream> stream_;

  Mutex mutex_;
  bool is_given_up_ GUARDED_BY(mutex_) = false;
  net::CallHandle call_ GUARDED_BY(mutex_);
};

}  // namespace

std::string target_of(const net::Request& request) {
  std::string target = percent_encode(request.path);
  if (!request.raw_query.empty()) target += "?" + request.raw_query;
  return target;
}

net::CallHandle Relay::send(const std::string& address, const net::Request& request,
                            std::shared_ptr<net::BodySource> body, const Copy& copy,
                            std::shared_ptr<net::Reply> reply,
                            std::shared_ptr<RelayedRequest> relayed) {
  net::Call call{.address = address,
                 .method = request.method,
                 .target = std::string(peer::kForwardPath) + target_of(request),
                 .headers = headers_(),
                 .body = body ? Bytes() : request.body,
                 .source = std::move(body),
                 .timeout = copy.timeout,
                 .connect_timeout = copy.timeout,
                 .fresh = copy.new_connection};
  if (copy.origin) call.headers.emplace_back(peer::kOriginHeader, peer::to_text(*copy.origin));
  for (const std::string_view name : kRequestHeaders) {
    for (const std::string_view value : request.headers->values(name)) {
      call.headers.emplace_back(name, value);
    }
  }
  const auto relay = std::make_shared<ResponseRelay>(large_responses_, std::move(reply),
                                                     std::move(relayed), kind_of(request.path));
  net::CallHandle handle = client_.call(std::move(call), relay);
  relay->keep(handle);
  return handle;
}

net::CallHandle HttpRequest::send(const replica::Leader& to, const Copy& copy,
                                  std::shared_ptr<RelayedRequest> relayed) {
  return relay_.send(to.member.raft_address, parts_.request, parts_.body, copy, parts_.reply,
                     std::move(relayed));
}

void HttpRequest::run_here(const std::optional<command::Origin>& origin, OnFailure rejected) {
  // `rejected` keeps this object alive.
  parts_.reply->post([this, origin, rejected = std::move(rejected)] {
    parts_.run_here(parts_.request, parts_.reply, origin, rejected);
  });
}

void HttpRequest::fail(const Status& why) { parts_.reply->send(parts_.on_failure(why)); }

}  // namespace rqlite::forwarding
