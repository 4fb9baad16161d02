#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "common/curl/client.h"

namespace rqlite::cdc {

// The settings of -cdc-config.
struct Config {
  std::string endpoint;  // a URL, perhaps with a login, or "stdout"
  std::string service_id = {};
  bool row_ids_only = false;
  std::string table_filter = {};  // a regular expression; empty: all tables
  curl::Client::Options tls = {};
  curl::Headers headers = {};  // of the operator's choice; the values are secrets

  std::uint64_t batch_size = 10;  // entries in a request
  std::chrono::nanoseconds batch_delay{std::chrono::milliseconds(200)};
  std::chrono::nanoseconds watermark_interval{std::chrono::seconds(1)};
  std::chrono::nanoseconds timeout{std::chrono::seconds(5)};  // of a request
  std::uint64_t retries_max = 0;                              // for a request; 0: no limit
  bool backs_off = false;  // each wait is twice as long as the one before
  std::chrono::nanoseconds wait_min{std::chrono::seconds(1)};
  std::chrono::nanoseconds wait_max{std::chrono::seconds(30)};

  [[nodiscard]] bool is_stdout() const { return endpoint == "stdout"; }
};

// `value` is a URL, "stdout", or the path of a JSON file. The error has one line for each
// mistake.
Result<Config> read_config(const std::string& value, FileSystem& files);

// The endpoint for people: without its password and its path, which may be a secret.
std::string shown_endpoint(const std::string& endpoint);

// Where a request to the URL `from` goes on after a redirect to `to`. The login goes with it only
// to the same server.
std::string redirected_endpoint(const std::string& from, const std::string& to);

// The headers of a request to `url`. Those of the operator go only to the server of the endpoint.
curl::Headers headers_for(const std::string& url, const Config& config);

// How long to wait after `failures` failed attempts in a row.
std::chrono::nanoseconds wait_after(std::uint64_t failures, const Config& config);

}  // namespace rqlite::cdc
