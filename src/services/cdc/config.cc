#include "services/cdc/config.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

#include "common/base/duration.h"
#include "common/base/secrets.h"
#include "common/base/text.h"
#include "common/base/text_encoding.h"
#include "common/json/config.h"
#include "common/json/mistakes.h"
#include "common/net/header_fields.h"
#include "services/cdc/table_filter.h"

namespace rqlite::cdc {
namespace {

// rqlite has whole nanoseconds; its documentation also has texts such as "250ms".
Status read_time(const ConfigObject& from, std::string_view name, std::chrono::nanoseconds& to) {
  std::int64_t number = 0;
  std::chrono::nanoseconds time{0};
  if (from.read(name, number).ok()) {
    time = std::chrono::nanoseconds(number);
  } else {
    std::string text;
    RETURN_IF_ERROR(from.read(name, text));
    const std::optional<std::chrono::nanoseconds> parsed = parse_duration(text);
    if (!parsed) return invalid(std::string(name) + " is not a duration such as \"250ms\"");
    time = *parsed;
  }
  if (time.count() > 0) to = time;  // anything else means the default
  return {};
}

Status read_policy(const ConfigObject& from, bool& backs_off) {
  constexpr std::string_view kName = "transmit_retry_policy";
  std::int64_t number = 0;
  if (from.read(kName, number).ok()) {
    backs_off = number == 1;
    return backs_off || number == 0 ? Status() : invalid(std::string(kName) + " must be 0 or 1");
  }
  std::string text;
  RETURN_IF_ERROR(from.read(kName, text));
  backs_off = text == "ExponentialRetryPolicy";
  if (backs_off || text == "LinearRetryPolicy") return {};
  return invalid(std::string(kName) + " is neither LinearRetryPolicy nor ExponentialRetryPolicy");
}

Status read_count(const ConfigObject& from, std::string_view name, std::uint64_t& to) {
  std::int64_t number = 0;
  RETURN_IF_ERROR(from.read(name, number));
  if (number > 0) to = static_cast<std::uint64_t>(number);
  return {};
}

Status read_tls(const ConfigObject& from, curl::Client::Options& to) {
  const Result<ConfigObject> tls = from.object("tls");
  if (!tls.ok()) return tls.error();
  Mistakes mistakes;
  mistakes.add(tls->read_protection("ca_cert_file", to.ca_file));
  mistakes.add(tls->read("cert_file", to.certificate_file));
  mistakes.add(tls->read("key_file", to.key_file));
  mistakes.add(tls->read("server_name", to.server_name));
  bool any_server = false;
  mistakes.add(tls->read("insecure_skip_verify", any_server));
  to.verify_server = !any_server;
  if (to.certificate_file.empty() != to.key_file.empty()) {
    mistakes.add(invalid("either both cert_file and key_file must be set, or neither"));
  }
  return mistakes.status();
}

// Parses "Name: value". No error quotes `line`, because any part of a malformed one may be secret.
Status add_header(std::string_view line, curl::Headers& to) {
  // These describe the body or the connection.
  static constexpr std::string_view kReserved[] = {"Connection",     "Content-Encoding",
                                                   "Content-Length", "Content-Type",
                                                   "Expect",         "Host",
                                                   "Keep-Alive",     "TE",
                                                   "Trailer",        "Transfer-Encoding",
                                                   "Upgrade"};
  if (!net::is_field_value(line))
    return invalid("it has a line break or another control character");
  const std::size_t colon = line.find(':');
  const std::string_view name = line.substr(0, colon);
  if (colon == std::string_view::npos || !net::is_token(name)) {
    return invalid("it does not have the form \"Name: value\"");
  }
  const std::string_view value = trimmed(line.substr(colon + 1));
  if (value.empty()) return invalid("it has no value");
  for (const std::string_view reserved : kReserved) {
    if (equal_ignoring_case(name, reserved)) {
      return invalid(std::string(reserved) + " is reserved for the node itself");
    }
  }
  if (net::find_field(to, name)) return invalid("an earlier header has the same name");
  to.emplace_back(name, value);
  return {};
}

Status read_headers(const ConfigObject& from, curl::Headers& to) {
  std::vector<std::string> lines;
  if (!from.read("headers", lines).ok()) {
    return invalid("headers is not a list of strings such as [\"Name: value\"]");
  }
  for (std::size_t i = 0; i < lines.size(); i++) {
    const Status added = add_header(lines[i], to);
    if (!added.ok()) return added.with_context("invalid header " + std::to_string(i + 1));
  }
  return {};
}

Status read_object(const ConfigObject& from, Config& config) {
  Mistakes mistakes;
  mistakes.add(from.read("endpoint", config.endpoint));
  mistakes.add(from.read("service_id", config.service_id));
  mistakes.add(from.read("row_ids_only", config.row_ids_only));
  // In rqlite, null means all tables.
  if (from.has("table_filter")) {
    mistakes.add(from.read_protection("table_filter", config.table_filter));
  }
  mistakes.add(read_tls(from, config.tls));
  mistakes.add(read_headers(from, config.headers));
  mistakes.add(read_count(from, "max_batch_size", config.batch_size));
  mistakes.add(read_time(from, "max_batch_delay", config.batch_delay));
  mistakes.add(read_time(from, "high_watermark_interval", config.watermark_interval));
  mistakes.add(read_time(from, "transmit_timeout", config.timeout));
  mistakes.add(read_count(from, "transmit_max_retries", config.retries_max));
  mistakes.add(read_policy(from, config.backs_off));
  mistakes.add(read_time(from, "transmit_min_backoff", config.wait_min));
  mistakes.add(read_time(from, "transmit_max_backoff", config.wait_max));
  mistakes.add("table_filter", TableFilter::compile(config.table_filter).status());
  mistakes.add(from.check_keys());
  if (to_lower(config.endpoint) == "stdout") config.endpoint = "stdout";
  return mistakes.status();
}

bool is_url(std::string_view text) {
  return text.starts_with("http://") || text.starts_with("https://");
}

// Where the login of a URL begins and ends; both are npos if it has none.
struct Login {
  std::size_t begin = std::string::npos;
  std::size_t end = std::string::npos;
};
Login login_in(const std::string& url) {
  const std::size_t host = url.find("://");
  if (host == std::string::npos) return {};
  const std::size_t end = url.substr(0, url.find('/', host + 3)).rfind('@');
  return end == std::string::npos || end < host ? Login() : Login{host + 3, end};
}

// The scheme, host and port of a URL.
std::string server_of(const std::string& url) {
  std::string server = to_lower(url.substr(0, url.find_first_of("/?#", url.find("://") + 3)));
  if (const Login login = login_in(server); login.end != std::string::npos) {
    server.erase(login.begin, login.end + 1 - login.begin);
  }
  return server;
}

// Refuses headers that would not reach the receiver, or would displace the credentials in its URL.
Status check_headers(const Config& config) {
  if (config.is_stdout() && !config.headers.empty()) {
    return invalid("headers need a URL as the endpoint");
  }
  if (net::find_field(config.headers, "Authorization") &&
      login_in(config.endpoint).end != std::string::npos) {
    return invalid(
        "the endpoint has credentials, so the node sets the header Authorization itself");
  }
  return {};
}

Status check_endpoint(const Config& config) {
  if (config.is_stdout() || is_url(to_lower(config.endpoint))) return {};
  const std::size_t colon = config.endpoint.find(':');
  const std::string scheme =
      colon == std::string::npos ? "" : to_lower(config.endpoint.substr(0, colon));
  return invalid("unsupported scheme \"" + scheme +
                 "\": endpoint must be stdout, or begin with http:// or https://");
}

}  // namespace

Result<Config> read_config(const std::string& value, FileSystem& files) {
  Config config;
  config.tls.uses_proxies = false;
  if (value == "stdout" || is_url(value)) {
    config.endpoint = value;
    return config;
  }
  const std::string failed = "failed to create CDC config";
  const Result<Bytes> text = read_text_file(files, value);
  if (!text.ok()) return text.error().with_context(failed);
  const std::string place = failed + ": " + value;
  const Result<ConfigObject> object = ConfigObject::parse(*text);
  if (!object.ok()) return object.error().with_context(place);
  Mistakes mistakes;
  mistakes.add(read_object(*object, config));
  mistakes.add(check_endpoint(config));
  mistakes.add(check_headers(config));
  for (const auto& [key, file] : {std::pair{"ca_cert_file", config.tls.ca_file},
                                  {"cert_file", config.tls.certificate_file},
                                  {"key_file", config.tls.key_file}}) {
    if (!file.empty()) mistakes.add(key, files.read_file(file).status());
  }
  RETURN_IF_ERROR(mistakes_in(place, mistakes.status()));
  return config;
}

std::string shown_endpoint(const std::string& endpoint) {
  return without_secrets(without_url_paths(endpoint));
}

std::string redirected_endpoint(const std::string& from, const std::string& to) {
  const Login login = login_in(from);
  if (login.end == std::string::npos || login_in(to).end != std::string::npos) return to;
  const std::string text = from.substr(login.begin, login.end + 1 - login.begin);
  if (server_of(from) != server_of(to)) return to;
  return to.substr(0, to.find("://") + 3) + text + to.substr(to.find("://") + 3);
}

curl::Headers headers_for(const std::string& url, const Config& config) {
  curl::Headers headers;
  if (server_of(url) == server_of(config.endpoint)) headers = config.headers;
  headers.emplace_back("Content-Type", "application/json");
  return headers;
}

std::chrono::nanoseconds wait_after(std::uint64_t failures, const Config& config) {
  if (!config.backs_off) return config.wait_min;
  std::chrono::nanoseconds wait = config.wait_min;
  for (std::uint64_t i = 0; i < failures && wait < config.wait_max; i++) wait *= 2;
  return std::min(wait, config.wait_max);
}

}  // namespace rqlite::cdc
