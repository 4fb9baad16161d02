#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/curl/client.h"

namespace rqlite::backup {

// Sends an HTTP request, as curl::Client::send() does.
using Send = std::function<Result<curl::Response>(const curl::Request&)>;

// The two ways to servers that backups need.
struct Network {
  Send internet;
  Send machine;  // for services of the machine's host: without proxies, and with little patience
};

// The real ones. One thread at a time may send.
class Connections {
 public:
  // `ca_file` as in curl::Client::Options.
  explicit Connections(const std::string& ca_file);

  [[nodiscard]] Network network();
  // Ends all requests, now and later. From any thread.
  void cancel();

 private:
  curl::Client internet_;
  curl::Client machine_;
};

// A request fails when nothing moves for this long. A service may need a while to put a large
// object in place.
inline constexpr std::chrono::seconds kStallPatience = std::chrono::minutes(2);

// Percent-encodes a value in a query, or one segment of a path: slashes, too.
std::string encode_segment(std::string_view text);

// Whether a server that answers with this HTTP status may do better later. S3 and Google Cloud
// Storage answer 409 while another write of the object is under way, which may be an earlier
// attempt of the same request.
inline bool is_temporary_status(int status) {
  return status == 408 || status == 409 || status == 429 || status >= 500;
}

// Ok for a status of 2xx. Otherwise an error with the status and `text`: kUnavailable if the server
// may do better later.
Status check_status(const curl::Response& response, std::string_view text);

// Whether the response to a DELETE says that the object is gone. Google Cloud Storage answers 404
// if an earlier attempt has deleted it, also through its API for S3.
inline bool is_already_deleted(const curl::Response& response) { return response.status == 404; }

// Whether a storage says that it has no such object. It answers 403 to those who may not list its
// objects.
inline bool is_missing(const curl::Response& response) {
  return response.status == 404 || response.status == 403;
}

// The text of the first element called `name`, and those of all; for simple XML without attributes
// that matter. Empty: there is none.
std::string xml_text(BytesView xml, std::string_view name);
std::vector<std::string> xml_texts(BytesView xml, std::string_view name);

}  // namespace rqlite::backup
