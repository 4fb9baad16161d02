#include "cluster/discovery/consul_store.h"

#include <cstddef>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "common/base/base64.h"
#include "common/base/flags.h"
#include "common/base/text.h"
#include "common/base/text_encoding.h"
#include "common/json/mistakes.h"
#include "common/net/header_fields.h"
#include "common/net/host_port.h"
#include "common/net/tls_certificates.h"

namespace rqlite::discovery {
namespace {

constexpr std::string_view kBlanks = " \t\r\n";

// Parses a boolean in Consul's variables, which have Go's syntax.
Result<bool> flag(const Environment& environment, const std::string& name, bool otherwise) {
  const std::string text = environment(name).value_or("");
  if (text.empty()) return otherwise;
  if (const std::optional<bool> value = parse_bool(text)) return *value;
  return invalid(name + " is neither true nor false");
}

// Sets `to` from a variable if it is empty.
void fill(std::string& to, const Environment& environment, const char* name) {
  if (to.empty()) to = environment(name).value_or("");
}

// Decodes a PEM text in base64, which may be broken into lines.
Status decode_pem(std::string_view name, std::string& text) {
  std::erase_if(text, [](char c) { return kBlanks.find(c) != std::string_view::npos; });
  std::optional<Bytes> pem = decode_base64(text);
  if (!pem) return invalid(std::string(name) + " is not base64");
  text = *std::move(pem);
  return {};
}

Status read_tls(const ConfigObject& object, ConsulConfig::Tls& tls) {
  Mistakes mistakes;
  bool skip_verify = false;
  mistakes.add(object.read("address", tls.server_name));
  mistakes.add(object.read("ca_file", tls.ca_file));
  mistakes.add(object.read("ca_path", tls.ca_path));
  mistakes.add(object.read("ca_pem", tls.ca_pem));
  mistakes.add(object.read("cert_file", tls.cert_file));
  mistakes.add(object.read("cert_pem", tls.cert_pem));
  mistakes.add(object.read("key_file", tls.key_file));
  mistakes.add(object.read("key_pem", tls.key_pem));
  mistakes.add(object.read("insecure_skip_verify", skip_verify));
  mistakes.add(decode_pem("ca_pem", tls.ca_pem));
  mistakes.add(decode_pem("cert_pem", tls.cert_pem));
  mistakes.add(decode_pem("key_pem", tls.key_pem));
  // Templates leave the unused ones of these keys empty. Without any, all public CAs are trusted.
  if (mistakes.empty() && tls.ca_file.empty() && tls.ca_path.empty() && tls.ca_pem.empty()) {
    mistakes.add(object.read_protection("ca_file", tls.ca_file));
    mistakes.add(object.read_protection("ca_path", tls.ca_path));
    mistakes.add(object.read_protection("ca_pem", tls.ca_pem));
  }
  tls.verify_server = !skip_verify;
  return mistakes.status();
}

Status fill_tls(const Environment& environment, ConsulConfig::Tls& tls) {
  fill(tls.server_name, environment, "CONSUL_TLS_SERVER_NAME");
  if (tls.ca_pem.empty() && tls.ca_path.empty()) fill(tls.ca_file, environment, "CONSUL_CACERT");
  if (tls.ca_pem.empty() && tls.ca_file.empty()) fill(tls.ca_path, environment, "CONSUL_CAPATH");
  if (tls.cert_pem.empty()) fill(tls.cert_file, environment, "CONSUL_CLIENT_CERT");
  if (tls.key_pem.empty()) fill(tls.key_file, environment, "CONSUL_CLIENT_KEY");
  const Result<bool> verify = flag(environment, "CONSUL_HTTP_SSL_VERIFY", true);
  if (!verify.ok()) return verify.error();
  if (!*verify) tls.verify_server = false;

  // Certificates contain names without ports.
  if (const Result<net::HostPort> parts = net::HostPort::parse(tls.server_name); parts.ok()) {
    tls.server_name = parts->host;
  }
  if (tls.cert_pem.empty() != tls.key_pem.empty()) {
    return invalid("either both cert_pem and key_pem must be set, or neither");
  }
  if (tls.cert_file.empty() != tls.key_file.empty()) {
    return invalid("either both cert_file and key_file must be set, or neither");
  }
  return {};
}

// Parses CONSUL_HTTP_ADDR, which may have a scheme and a path.
Status read_address(const std::string& text, ConsulConfig& config, std::string& scheme) {
  std::string_view rest = text;
  if (const std::size_t colon = rest.find("://"); colon != std::string_view::npos) {
    const std::string_view its_scheme = rest.substr(0, colon);
    if (its_scheme == "https" && scheme.empty()) scheme = its_scheme;
    if (its_scheme != "https" && its_scheme != "http") {
      return invalid("addresses that begin with " + std::string(its_scheme) +
                     ":// are not supported");
    }
    rest.remove_prefix(colon + 3);
  }
  const std::size_t slash = rest.find('/');
  config.address = rest.substr(0, slash);
  if (slash != std::string_view::npos) config.path_prefix = rest.substr(slash);
  while (config.path_prefix.ends_with('/')) config.path_prefix.pop_back();
  return {};
}

// Adds the scheme's default port if there is none, as is usual for a server behind a proxy.
void complete_port(ConsulConfig& config) {
  const std::size_t host_end = config.address.rfind(']') + 1;  // of IPv6 in brackets, else 0
  if (config.address.empty() || config.address.find(':', host_end) != std::string::npos) return;
  config.address += config.use_tls ? ":443" : ":80";
}

Status check_address(const ConsulConfig& config) {
  const Result<net::HostPort> parsed = net::HostPort::parse(config.address);
  if (!parsed.ok()) return parsed.error();
  for (const char c : config.path_prefix) {
    if (c <= ' ' || c >= 0x7f || c == '?' || c == '#') {
      return invalid("the path " + config.path_prefix + " cannot be part of a request");
    }
  }
  return {};
}

Status read_token_file(const std::string& name, FileSystem& files, std::string& token) {
  std::error_code error;
  const std::filesystem::path path = std::filesystem::absolute(name, error);
  if (error) return invalid("token_file " + name + " cannot be read");
  const Result<Bytes> text = read_text_file(files, path.string());
  if (!text.ok()) return text.error().with_context("token_file");
  if (const std::string_view found = trimmed(*text, kBlanks); !found.empty()) token = found;
  return {};
}

Status fill_token(std::string token_file, const Environment& environment, FileSystem& files,
                  std::string& token) {
  if (token.empty()) {
    fill(token_file, environment, "CONSUL_HTTP_TOKEN_FILE");
    if (token_file.empty()) fill(token, environment, "CONSUL_HTTP_TOKEN");
  }
  // A token file that is not empty overrides a token in the settings.
  if (!token_file.empty()) RETURN_IF_ERROR(read_token_file(token_file, files, token));
  if (!net::is_field_value(token)) return invalid("the token cannot be part of a request");
  return {};
}

void fill_login(const Environment& environment, ConsulConfig& config) {
  if (!config.username.empty()) return;
  const std::string login = environment("CONSUL_HTTP_AUTH").value_or("");
  const std::size_t colon = login.find(':');
  config.username = login.substr(0, colon);
  config.password = colon == std::string::npos ? "" : login.substr(colon + 1);
}

std::string absolute(const std::string& path) {
  if (path.empty()) return path;
  std::error_code error;
  const std::filesystem::path result = std::filesystem::absolute(path, error);
  return error ? path : result.string();
}

// Concatenates all certificate files in the directory. Ignores other files.
Result<Bytes> read_directory(const std::string& path, FileSystem& files) {
  const Result<std::vector<std::string>> names = files.list(path);
  if (!names.ok()) return names.error();
  Bytes all;
  for (const std::string& name : *names) {
    const std::string each = path + "/" + name;
    const Result<FileSystem::Kind> kind = files.kind(each);
    if (!kind.ok() || *kind != FileSystem::Kind::kFile) continue;
    Result<Bytes> text = files.read_file(each);
    if (!text.ok()) return text.error();
    if (!decode_text(*text).ok()) continue;
    if (text->find("-----BEGIN CERTIFICATE-----") == Bytes::npos) continue;
    all += *text + "\n";
  }
  if (all.empty()) return Status(Code::kInvalid, "there is no certificate in " + path);
  return all;
}

// Sets `to` from the setting `<name>_pem`, which has `text`, or else from `<name>_file`.
Status read_pem(const std::string& name, const Bytes& text, const std::string& file,
                FileSystem& files, Bytes& to) {
  if (text.empty() && file.empty()) return {};
  const std::string setting = name + (text.empty() ? "_file" : "_pem");
  Result<Bytes> pem = text.empty() ? read_text_file(files, absolute(file)) : text;
  if (!pem.ok()) return pem.error().with_context(setting);
  to = *std::move(pem);
  return {};
}

constexpr std::size_t kReasonBytesMax = 200;

}  // namespace

Result<ConsulConfig> ConsulConfig::parse(BytesView json, const Environment& environment,
                                         FileSystem& files) {
  const Result<ConfigObject> object = ConfigObject::parse(json);
  if (!object.ok()) return object.error();
  const Result<ConfigObject> login = object->object("basic_auth");
  if (!login.ok()) return login.error();
  const Result<ConfigObject> tls = object->object("tls_config");
  if (!tls.ok()) return tls.error();

  ConsulConfig config;
  std::string address;
  std::string scheme;
  std::string token_file;
  Mistakes mistakes;
  mistakes.add(object->read("address", address));
  mistakes.add(object->read_protection("scheme", scheme));
  mistakes.add(object->read("datacenter", config.datacenter));
  mistakes.add(object->read("namespace", config.name_space));
  mistakes.add(object->read("partition", config.partition));
  mistakes.add(object->read("token", config.token));
  mistakes.add(object->read("token_file", token_file));
  mistakes.add(login->read("username", config.username));
  mistakes.add(login->read("password", config.password));
  mistakes.add("tls_config", read_tls(*tls, config.tls));
  mistakes.add(object->check_keys());
  RETURN_IF_ERROR(mistakes.status());

  if (starts_ignoring_case(address, "http")) {
    return invalid("address should not contain HTTP or HTTPS");
  }
  fill(address, environment, "CONSUL_HTTP_ADDR");
  if (!address.empty()) RETURN_IF_ERROR(read_address(address, config, scheme));
  const Result<bool> wants_tls = flag(environment, "CONSUL_HTTP_SSL", false);
  if (!wants_tls.ok()) return wants_tls.error();
  if (scheme.empty()) scheme = *wants_tls ? "https" : "http";
  if (scheme != "http" && scheme != "https") return invalid("scheme is neither http nor https");
  config.use_tls = scheme == "https";
  complete_port(config);
  RETURN_IF_ERROR(check_address(config));

  fill(config.name_space, environment, "CONSUL_NAMESPACE");
  fill(config.partition, environment, "CONSUL_PARTITION");
  RETURN_IF_ERROR(fill_token(std::move(token_file), environment, files, config.token));
  fill_login(environment, config);
  const bool names_certificates = tls->has("ca_file") || tls->has("ca_path") ||
                                  tls->has("ca_pem") || tls->has("cert_file") ||
                                  tls->has("cert_pem");
  if (const Status status = fill_tls(environment, config.tls); !status.ok()) {
    return status.with_context("tls_config");
  }
  if (names_certificates && !config.use_tls && !object->has("scheme")) {
    return invalid(R"(tls_config has no effect without TLS: set scheme to "https")");
  }
  return config;
}

Result<curl::Client::Options> client_options(const ConsulConfig::Tls& tls, FileSystem& files) {
  curl::Client::Options options{.verify_server = tls.verify_server, .server_name = tls.server_name};
  RETURN_IF_ERROR(
      read_pem("ca", tls.ca_file.empty() ? tls.ca_pem : "", tls.ca_file, files, options.ca_pem));
  if (options.ca_pem.empty() && !tls.ca_path.empty()) {
    Result<Bytes> all = read_directory(absolute(tls.ca_path), files);
    if (!all.ok()) return all.error().with_context("ca_path");
    options.ca_pem = *std::move(all);
  }
  RETURN_IF_ERROR(read_pem("cert", tls.cert_pem, tls.cert_file, files, options.certificate_pem));
  RETURN_IF_ERROR(read_pem("key", tls.key_pem, tls.key_file, files, options.key_pem));
  // libcurl would notice a mistake only in a request, and crash on an encrypted key.
  if (!tls.ca_file.empty() || !options.ca_pem.empty()) {
    const std::string& source = tls.ca_file.empty() ? tls.ca_path : tls.ca_file;
    RETURN_IF_ERROR(
        net::TlsAuthorities::parse(options.ca_pem, source.empty() ? "ca_pem" : source).status());
  }
  if (!tls.cert_pem.empty() || !tls.cert_file.empty()) {
    RETURN_IF_ERROR(net::check_key_pair(options.certificate_pem, options.key_pem)
                        .with_context(tls.cert_pem.empty() ? tls.cert_file + " and " + tls.key_file
                                                           : "cert_pem and key_pem"));
  }
  return options;
}

ConsulStore::ConsulStore(ConsulConfig config, HttpCaller& caller)
    : config_(std::move(config)), caller_(caller) {}

Result<std::optional<Bytes>> ConsulStore::get(const std::string& key) {
  Result<HttpAnswer> answer = caller_.call(call_for(target(key, "raw&consistent")));
  if (!answer.ok()) return answer.error();
  if (answer->status == 404) return std::optional<Bytes>();
  if (answer->status != 200) return refusal(*answer);
  return std::optional<Bytes>(std::move(answer->body));
}

Result<bool> ConsulStore::create_if_absent(const std::string& key, const Bytes& value) {
  return write(target(key, "cas=0"), value);
}

Status ConsulStore::put(const std::string& key, const Bytes& value) {
  const Result<bool> done = write(target(key, ""), value);
  if (!done.ok()) return done.error();
  if (!*done)
    return {Code::kUnavailable, "Consul at " + config_.address + " did not store the key"};
  return {};
}

std::string ConsulStore::place(const std::string& key) const {
  return "key " + key + " of Consul at " + config_.address;
}

std::string ConsulStore::target(const std::string& key, const std::string& query) const {
  std::string result = config_.path_prefix + "/v1/kv/" + percent_encode(key);
  char separator = '?';
  auto add = [&](const std::string& parameter) {
    result += std::exchange(separator, '&') + parameter;
  };
  if (!query.empty()) add(query);
  if (!config_.datacenter.empty()) add("dc=" + percent_encode(config_.datacenter));
  if (!config_.name_space.empty()) add("ns=" + percent_encode(config_.name_space));
  if (!config_.partition.empty()) add("partition=" + percent_encode(config_.partition));
  return result;
}

HttpCall ConsulStore::call_for(const std::string& target) const {
  HttpCall call;
  call.tls = config_.use_tls;
  call.address = config_.address;
  call.target = target;
  if (!config_.token.empty()) call.headers.emplace_back("X-Consul-Token", config_.token);
  if (!config_.username.empty()) {
    const std::string pair = config_.username + ":" + config_.password;
    call.headers.emplace_back("Authorization", "Basic " + encode_base64(pair));
  }
  return call;
}

Result<bool> ConsulStore::write(const std::string& target, const Bytes& value) {
  HttpCall call = call_for(target);
  call.method = "PUT";
  call.body = value;
  const Result<HttpAnswer> answer = caller_.call(call);
  if (!answer.ok()) return answer.error();
  if (answer->status != 200) return refusal(*answer);
  return without_line_end(answer->body) == "true";
}

Status ConsulStore::refusal(const HttpAnswer& answer) const {
  std::string reason = without_line_end(answer.body.substr(0, kReasonBytesMax));
  if (reason.empty()) reason = "no reason given";
  return {Code::kUnavailable, "Consul at " + config_.address + ": HTTP status " +
                                  std::to_string(answer.status) + ": " + reason};
}

}  // namespace rqlite::discovery
