#include "common/net/message_text.h"

#include <algorithm>
#include <boost/beast/http/status.hpp>
#include <charconv>
#include <ctime>
#include <string_view>

#include "common/base/date_time.h"
#include "common/base/text.h"
#include "common/net/header_fields.h"

namespace rqlite::net {
namespace {

// "Sun, 22 Nov 2026 10:00:00 GMT", formatted once a second.
const std::string& http_date() {
  thread_local std::time_t made_at = 0;
  thread_local std::string text;
  const std::time_t now = std::time(nullptr);
  if (now != made_at) {
    text = format_time(WallTime::clock::from_time_t(now), kHttpDate);
    made_at = now;
  }
  return text;
}

void append_number_text(std::string& to, std::size_t number, int base = 10) {
  char buffer[24];
  const auto [end, error] = std::to_chars(buffer, buffer + sizeof buffer, number, base);
  to += std::string_view(buffer, end);
}

void append_status(std::string& to, int status, std::string_view reason) {
  to += "HTTP/1.1 ";
  append_number_text(to, static_cast<std::size_t>(status));
  to.append(" ").append(reason).append("\r\n");
}

// Whether requests with this method usually have a body, so that an empty one must be announced.
bool has_body_by_nature(std::string_view method) {
  return method == "POST" || method == "PUT" || method == "PATCH";
}

Status check(const Call& call) {
  if (!is_token(call.method)) return invalid("invalid method \"" + call.method + "\"");
  if (call.target.empty() ||
      std::ranges::any_of(call.target, [](char c) { return c == ' ' || is_ascii_control(c); })) {
    return invalid("invalid request target");
  }
  if (!is_field_value(call.address)) return invalid("invalid address");
  for (const auto& [name, value] : call.headers) {
    if (!is_token(name)) return invalid("invalid header field name");
    if (!is_field_value(value)) return invalid("invalid value of the header field " + name);
  }
  if (call.source && !call.body.empty()) return invalid("a request has one body");
  return {};
}

// Every 503 tells clients and proxies that they may try again, and when.
constexpr int kUnauthorized = 401;
constexpr int kServiceUnavailable = 503;
constexpr std::string_view kRetryAfterLine = "Retry-After: 1\r\n";

}  // namespace

std::string_view reason_of(int status) {
  namespace http = boost::beast::http;
  return std::string_view(http::obsolete_reason(static_cast<http::status>(status)));
}

void append_head(std::string& to, const Response& response, std::string_view fixed_headers) {
  append_status(to, response.status, reason_of(response.status));
  const std::size_t fixed_at = to.size();
  to += fixed_headers;
  for (const auto& [name, value] : response.headers) {
    if (response.status == kUnauthorized && name == kChallengeHeader) {
      if (const std::size_t at = to.find(name, fixed_at); at != std::string::npos) {
        to.erase(at, to.find('\n', at) + 1 - at);
      }
      if (value.empty()) continue;
    }
    to.append(name).append(": ").append(value).append("\r\n");
  }
  const auto is_retry_after = [](const auto& field) { return field.first == "Retry-After"; };
  if (response.status == kServiceUnavailable &&
      std::ranges::none_of(response.headers, is_retry_after)) {
    to += kRetryAfterLine;
  }
  if (!response.content_type.empty()) {
    to.append("Content-Type: ").append(response.content_type).append("\r\n");
  }
  to.append("Date: ").append(http_date()).append("\r\n");
}

void append_content_length(std::string& to, std::size_t size) {
  to += "Content-Length: ";
  append_number_text(to, size);
  to += "\r\n";
}

void append_chunk(std::string& to, BytesView piece) {
  if (piece.empty()) return;
  append_number_text(to, piece.size(), 16);
  to.append("\r\n").append(piece).append("\r\n");
}

void append_refusal(std::string& to, int status, std::string_view reason, std::string_view body) {
  append_status(to, status, reason);
  if (!body.empty()) to.append("Content-Type: ").append(kTextType).append("\r\n");
  if (status == kServiceUnavailable) to += kRetryAfterLine;
  to += "Connection: close\r\n";
  append_content_length(to, body.size());
  to.append("\r\n").append(body);
}

Result<Bytes> head_of(const Call& call) {
  RETURN_IF_ERROR(check(call));
  Bytes text = call.method + " " + call.target + " HTTP/1.1\r\nHost: " + call.address + "\r\n";
  for (const auto& [name, value] : call.headers) {
    text.append(name).append(": ").append(value).append("\r\n");
  }
  if (call.source) {
    text += "Transfer-Encoding: chunked\r\n";
  } else if (!call.body.empty() || has_body_by_nature(call.method)) {
    text += "Content-Length: " + std::to_string(call.body.size()) + "\r\n";
  }
  return text + "\r\n";
}

}  // namespace rqlite::net
