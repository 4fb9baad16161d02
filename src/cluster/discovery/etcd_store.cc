#include "cluster/discovery/etcd_store.h"

#include <simdjson.h>

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "cluster/discovery/config.h"
#include "common/base/base64.h"
#include "common/base/json_text.h"
#include "common/json/mistakes.h"
#include "common/net/header_fields.h"
#include "common/net/host_port.h"

namespace rqlite::discovery {
namespace {

Result<EtcdConfig::Endpoint> parse_endpoint(const std::string& text) {
  constexpr std::string_view kHttp = "http://";
  constexpr std::string_view kHttps = "https://";
  EtcdConfig::Endpoint endpoint{text.starts_with(kHttps), text};
  if (endpoint.tls) endpoint.address.erase(0, kHttps.size());
  if (text.starts_with(kHttp)) endpoint.address.erase(0, kHttp.size());
  if (endpoint.address.ends_with('/')) endpoint.address.pop_back();
  const Result<net::HostPort> parsed = net::HostPort::parse(endpoint.address);
  if (!parsed.ok()) return parsed.error().with_context("endpoint " + text);
  return endpoint;
}

// Each option must have the type that etcd's own client expects.
Status read_those_without_effect(const ConfigObject& object, std::vector<std::string>& given) {
  Mistakes mistakes;
  for (const char* name :
       {"auto-sync-interval", "dial-keep-alive-time", "dial-keep-alive-timeout",
        "max-unary-retries", "backoff-wait-between", "MaxCallSendMsgSize", "MaxCallRecvMsgSize"}) {
    std::int64_t value = 0;
    mistakes.add(object.read(name, value));
    if (value != 0) given.emplace_back(name);
  }
  for (const char* name : {"reject-old-cluster", "permit-without-stream"}) {
    bool value = false;
    mistakes.add(object.read(name, value));
    if (value) given.emplace_back(name);
  }
  double jitter = 0;
  mistakes.add(object.read("backoff-jitter-fraction", jitter));
  if (jitter != 0) given.emplace_back("backoff-jitter-fraction");
  return mistakes.status();
}

}  // namespace

Result<EtcdConfig> EtcdConfig::parse(BytesView json) {
  const Result<ConfigObject> object = ConfigObject::parse(json);
  if (!object.ok()) return object.error();
  EtcdConfig config;
  Mistakes mistakes;
  std::vector<std::string> endpoints{"localhost:2379"};
  std::int64_t dial_timeout_ns = 0;
  mistakes.add(object->read("endpoints", endpoints));
  mistakes.add(object->read("dial-timeout", dial_timeout_ns));
  mistakes.add(object->read("username", config.username));
  mistakes.add(object->read("password", config.password));
  mistakes.add(object->read("token", config.token));
  mistakes.add(read_those_without_effect(*object, config.without_effect));

  if (endpoints.empty()) mistakes.add(invalid("endpoints is empty"));
  config.endpoints.clear();
  for (const std::string& text : endpoints) {
    Result<Endpoint> endpoint = parse_endpoint(text);
    if (mistakes.add(endpoint.status())) config.endpoints.push_back(*std::move(endpoint));
  }
  if (dial_timeout_ns < 0) mistakes.add(invalid("dial-timeout is negative"));
  if (dial_timeout_ns > 0) config.dial_timeout = Nanos(dial_timeout_ns);
  if (config.username.empty() != config.password.empty()) {
    mistakes.add(invalid(config.username.empty() ? "password without username"
                                                 : "username without password"));
  }
  if (!net::is_field_value(config.token)) mistakes.add(invalid("token is no token"));
  mistakes.add(object->check_keys());
  RETURN_IF_ERROR(mistakes.status());
  return config;
}

namespace dom = simdjson::dom;

namespace {

// gRPC status codes, which etcd's gateway puts into the body. The HTTP status for a code depends on
// etcd's release, and several codes share one.
enum class GrpcCode : std::int64_t {
  kNone = 0,  // no code: the response is not from etcd itself
  kInvalidArgument = 3,
  kNotFound = 5,
  kAlreadyExists = 6,
  kPermissionDenied = 7,
  kFailedPrecondition = 9,
  kOutOfRange = 11,
  kUnauthenticated = 16,
};

std::string key_text(const std::string& key) { return encode_base64("/" + key); }

GrpcCode code_in(const HttpAnswer& answer) {
  const Result<ConfigObject> object = ConfigObject::parse(answer.body);
  std::int64_t code = 0;
  if (answer.status == 200 || !object.ok() || !object->read("code", code).ok()) {
    return GrpcCode::kNone;
  }
  return static_cast<GrpcCode>(code);
}

// Whether every other server would give the same answer.
bool is_decided(const HttpAnswer& answer) {
  switch (code_in(answer)) {
    case GrpcCode::kInvalidArgument:
    case GrpcCode::kNotFound:
    case GrpcCode::kAlreadyExists:
    case GrpcCode::kPermissionDenied:
    case GrpcCode::kFailedPrecondition:
    case GrpcCode::kOutOfRange:
    case GrpcCode::kUnauthenticated:
      return true;
    case GrpcCode::kNone:
      return answer.status < 500 && answer.status != 404;
  }
  return false;  // the error concerns this server only
}

// Whether a new login may help. A token expires after some minutes without use or when its server
// restarts, and is then called invalid. etcd also rejects a JWT after any user has changed, and
// every token if authentication was turned on meanwhile: both as invalid arguments.
bool is_about_token(const HttpAnswer& answer) {
  const GrpcCode code = code_in(answer);
  return code == GrpcCode::kUnauthenticated || code == GrpcCode::kInvalidArgument ||
         (code == GrpcCode::kNone && answer.status == 401);
}

// The reason in a response whose status is not 200.
std::string reason_in(const HttpAnswer& answer) {
  const Result<ConfigObject> object = ConfigObject::parse(answer.body);
  std::string reason;
  if (object.ok()) {
    for (const char* name : {"message", "error"}) {
      if (reason.empty() && !object->read(name, reason).ok()) reason.clear();
    }
  }
  if (!reason.empty()) return reason;
  if (answer.status == 404) {
    return "there is no gateway for API v3: set enable-grpc-gateway to true, in etcd 3.4 or later";
  }
  return "HTTP status " + std::to_string(answer.status);
}

Status makes_no_sense() { return {Code::kUnavailable, "etcd's answer makes no sense"}; }

// Returns the value of the only key in the response to a range request.
Result<std::optional<Bytes>> read_range(BytesView json) {
  dom::parser parser;
  dom::element root;
  if (parser.parse(json.data(), json.size()).get(root) != simdjson::SUCCESS || !root.is_object()) {
    return makes_no_sense();
  }
  dom::array pairs;
  // The gateway omits empty fields.
  if (root["kvs"].get_array().get(pairs) != simdjson::SUCCESS || pairs.size() == 0) {
    return std::optional<Bytes>();
  }
  std::string_view text;
  if (pairs.at(0)["value"].get_string().get(text) != simdjson::SUCCESS) {
    return std::optional<Bytes>(Bytes());
  }
  std::optional<Bytes> value = decode_base64(text);
  if (!value) return makes_no_sense();
  return value;
}

Bytes pair_json(const std::string& key, const Bytes& value) {
  JsonMembers pair;
  pair.add("key", key_text(key));
  pair.add("value", encode_base64(value));
  return pair.to_json();
}

// Writes the pair if the key's version is 0, that is, if the key does not exist.
Bytes creation_json(const std::string& key, const Bytes& value) {
  JsonMembers compare;
  compare.add("key", key_text(key));
  compare.add("target", "VERSION");
  compare.add("result", "EQUAL");
  compare.add("version", "0");
  JsonMembers success;
  success.add_json("requestPut", pair_json(key, value));
  JsonMembers transaction;
  transaction.add_json("compare", "[" + compare.to_json() + "]");
  transaction.add_json("success", "[" + success.to_json() + "]");
  return transaction.to_json();
}

}  // namespace

EtcdStore::EtcdStore(EtcdConfig config, HttpCaller& caller)
    : config_(std::move(config)), caller_(caller), token_(config_.token) {}

Result<std::optional<Bytes>> EtcdStore::get(const std::string& key) {
  JsonMembers range;
  range.add("key", key_text(key));
  const Result<Bytes> answer = post("/v3/kv/range", range.to_json());
  if (!answer.ok()) return answer.error();
  return read_range(*answer);
}

Result<bool> EtcdStore::create_if_absent(const std::string& key, const Bytes& value) {
  const Result<Bytes> answer = post("/v3/kv/txn", creation_json(key, value));
  if (!answer.ok()) return answer.error();
  const Result<ConfigObject> object = ConfigObject::parse(*answer);
  bool succeeded = false;
  if (!object.ok() || !object->read("succeeded", succeeded).ok()) return makes_no_sense();
  return succeeded;
}

Status EtcdStore::put(const std::string& key, const Bytes& value) {
  return post("/v3/kv/put", pair_json(key, value)).status();
}

std::string EtcdStore::place(const std::string& key) const {
  return "key /" + key + " of etcd at " + config_.endpoints[current_].address;
}

Result<Bytes> EtcdStore::post(const std::string& path, const Bytes& body) {
  Status first_error;
  for (std::size_t tried = 0; tried < config_.endpoints.size(); tried++) {
    bool is_final = false;
    Result<Bytes> answer = post_to(config_.endpoints[current_], path, body, is_final);
    if (answer.ok() || is_final) return answer;
    if (first_error.ok()) first_error = answer.error();
    current_ = (current_ + 1) % config_.endpoints.size();
  }
  return first_error;
}

Result<Bytes> EtcdStore::post_to(const EtcdConfig::Endpoint& endpoint, const std::string& path,
                                 const Bytes& body, bool& is_final) {
  if (token_.empty()) RETURN_IF_ERROR(log_in(endpoint, is_final));
  Result<HttpAnswer> answer = send(endpoint, path, body);
  const bool may_log_in_again = config_.token.empty() && !config_.username.empty();
  if (answer.ok() && may_log_in_again && is_about_token(*answer)) {
    RETURN_IF_ERROR(log_in(endpoint, is_final));
    answer = send(endpoint, path, body);
  }
  if (!answer.ok()) return answer.error();
  if (answer->status == 200) return std::move(answer->body);
  is_final = is_decided(*answer);
  return Status(Code::kUnavailable, "etcd at " + endpoint.address + ": " + reason_in(*answer));
}

Result<HttpAnswer> EtcdStore::send(const EtcdConfig::Endpoint& endpoint, const std::string& path,
                                   const Bytes& body) {
  HttpCall call;
  call.tls = endpoint.tls;
  call.address = endpoint.address;
  call.method = "POST";
  call.target = path;
  call.headers.emplace_back("Content-Type", "application/json");
  if (!token_.empty()) call.headers.emplace_back("Authorization", token_);
  call.body = body;
  return caller_.call(call);
}

Status EtcdStore::log_in(const EtcdConfig::Endpoint& endpoint, bool& is_final) {
  token_ = config_.token;
  if (config_.username.empty() || !token_.empty()) return {};
  JsonMembers user;
  user.add("name", config_.username);
  user.add("password", config_.password);
  const Result<HttpAnswer> answer = send(endpoint, "/v3/auth/authenticate", user.to_json());
  if (!answer.ok()) return answer.error();
  const std::string what =
      "etcd at " + endpoint.address + ": authentication of " + config_.username;
  // Authentication is off, so etcd serves clients without a token.
  if (code_in(*answer) == GrpcCode::kFailedPrecondition) return {};
  if (answer->status != 200) {
    is_final = is_decided(*answer);
    return {Code::kUnavailable, what + ": " + reason_in(*answer)};
  }
  const Result<ConfigObject> object = ConfigObject::parse(answer->body);
  std::string token;
  if (!object.ok() || !object->read("token", token).ok() || token.empty() ||
      !net::is_field_value(token)) {
    return makes_no_sense().with_context(what);
  }
  token_ = std::move(token);
  return {};
}

}  // namespace rqlite::discovery
