#include "services/backup/aws_credentials.h"

#include <fmt/format.h>

#include <chrono>
#include <map>
#include <utility>

#include "common/base/text.h"
#include "common/base/text_encoding.h"
#include "services/backup/object_names.h"

namespace rqlite::backup {
namespace {

using namespace std::chrono_literals;

// Instance metadata has new keys at least five minutes before the old ones expire.
constexpr auto kRenewBefore = 5min;

constexpr auto kPatience = 30s;
constexpr auto kLocalPatience = 5s;

// The addresses that AWS defines for containers and instances.
constexpr const char* kContainerHost = "http://169.254.170.2";
constexpr const char* kInstanceHost = "http://169.254.169.254";

AwsKeys keys_in(std::map<std::string, std::string> settings) {
  return {settings["aws_access_key_id"], settings["aws_secret_access_key"],
          settings["aws_session_token"], std::nullopt};
}

bool has_both(const AwsKeys& keys) {
  return !keys.access_key_id.empty() && !keys.secret_access_key.empty();
}

// The reply of a container's host, or of the instance metadata.
Result<std::optional<AwsKeys>> parse_keys(const Bytes& json) {
  const Result<ConfigObject> object = ConfigObject::parse(json);
  if (!object.ok()) return object.error();
  AwsKeys keys;
  std::string expires;
  RETURN_IF_ERROR(object->read("AccessKeyId", keys.access_key_id));
  RETURN_IF_ERROR(object->read("SecretAccessKey", keys.secret_access_key));
  RETURN_IF_ERROR(object->read("Token", keys.session_token));
  RETURN_IF_ERROR(object->read("Expiration", expires));
  keys.expires = parse_time(expires);
  if (!has_both(keys)) return Status(Code::kFailed, "the response has no access key");
  return std::optional(std::move(keys));
}

Result<Bytes> body_of(const Send& send, const curl::Request& request) {
  Result<curl::Response> response = send(request);
  if (!response.ok()) return response.error();
  RETURN_IF_ERROR(check_status(*response, trimmed(response->body.substr(0, 200))));
  return std::move(response->body);
}

}  // namespace

std::string aws_endpoint(std::string_view service, std::string_view region) {
  return fmt::format("https://{}.{}.amazonaws.com{}", service, region,
                     region.starts_with("cn-") ? ".cn" : "");
}

AwsCredentials::AwsCredentials(AwsKeys fixed, Dependencies dependencies)
    : fixed_(std::move(fixed)),
      deps_(std::move(dependencies)),
      settings_(deps_.files, deps_.environment) {}

std::string AwsCredentials::variable(const std::string& name) const {
  return settings_.variable(name);
}

Result<AwsKeys> AwsCredentials::get() {
  if (has_both(fixed_)) return fixed_;
  const bool is_fresh =
      known_ && (!known_->expires || deps_.clock.wall_now() + kRenewBefore < *known_->expires);
  if (is_fresh) return *known_;
  Result<AwsKeys> found = find();
  if (found.ok()) known_ = *found;
  return found;
}

Result<AwsKeys> AwsCredentials::find() {
  struct Source {
    const char* name;
    Found (AwsCredentials::*find)();
  };
  constexpr Source kSources[] = {
      {"the environment", &AwsCredentials::from_environment},
      {"the web identity", &AwsCredentials::from_web_identity},
      {"the shared files", &AwsCredentials::from_files},
      {"the container's host", &AwsCredentials::from_container},
      {"the instance metadata", &AwsCredentials::from_instance},
  };
  for (const Source& source : kSources) {
    Found found = (this->*source.find)();
    if (!found.ok()) {
      return found.error().with_context(std::string("cannot get credentials from ") + source.name);
    }
    if (*found) return **std::move(found);
  }
  return Status(Code::kFailed,
                "there are no credentials: set access_key_id and secret_access_key, or one of the "
                "sources of the AWS tools");
}

AwsCredentials::Found AwsCredentials::from_environment() {
  AwsKeys keys{variable("AWS_ACCESS_KEY_ID"), variable("AWS_SECRET_ACCESS_KEY"),
               variable("AWS_SESSION_TOKEN"), std::nullopt};
  return has_both(keys) ? std::optional(std::move(keys)) : std::nullopt;
}

AwsCredentials::Found AwsCredentials::from_files() {
  AwsKeys keys = keys_in(settings_.credentials());
  if (!has_both(keys)) keys = keys_in(settings_.config());
  if (has_both(keys)) return std::optional(std::move(keys));
  const std::string profile = variable("AWS_PROFILE");
  if (profile.empty()) return std::optional<AwsKeys>();
  return Status(Code::kFailed, "the profile \"" + profile + "\" has no access key");
}

AwsCredentials::Found AwsCredentials::from_web_identity() {
  const std::string file = variable("AWS_WEB_IDENTITY_TOKEN_FILE");
  const std::string role = variable("AWS_ROLE_ARN");
  if (file.empty() || role.empty()) return std::optional<AwsKeys>();
  const Result<Bytes> token = read_text_file(deps_.files, file);
  if (!token.ok()) return token.error();
  std::string session = variable("AWS_ROLE_SESSION_NAME");
  if (session.empty()) session = "rqlite";
  std::string url = settings_.endpoint("sts");
  while (url.ends_with('/')) url.pop_back();
  if (url.empty()) url = aws_endpoint("sts", region());
  const Result<Bytes> xml =
      body_of(deps_.network.internet,
              {.method = "POST",
               .url = url + "/",
               .headers = {{"Content-Type", "application/x-www-form-urlencoded"}},
               .body = "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=" +
                       percent_encode(role) + "&RoleSessionName=" + percent_encode(session) +
                       "&WebIdentityToken=" + percent_encode(trimmed(*token)),
               .timeout = kPatience});
  if (!xml.ok()) return xml.error();
  AwsKeys keys{xml_text(*xml, "AccessKeyId"), xml_text(*xml, "SecretAccessKey"),
               xml_text(*xml, "SessionToken"), parse_time(xml_text(*xml, "Expiration"))};
  if (!has_both(keys)) return Status(Code::kFailed, "the response has no access key");
  return std::optional(std::move(keys));
}

AwsCredentials::Found AwsCredentials::from_container() {
  std::string url = variable("AWS_CONTAINER_CREDENTIALS_FULL_URI");
  const std::string path = variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  if (!path.empty()) url = kContainerHost + path;
  if (url.empty()) return std::optional<AwsKeys>();
  std::string token = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN");
  if (const std::string file = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"); !file.empty()) {
    const Result<Bytes> text = read_text_file(deps_.files, file);
    if (!text.ok()) return text.error();
    token = trimmed(*text);
  }
  curl::Request request{.url = url, .timeout = kLocalPatience};
  if (!token.empty()) request.headers.emplace_back("Authorization", token);
  const Result<Bytes> json = body_of(deps_.network.machine, request);
  if (!json.ok()) return json.error();
  return parse_keys(*json);
}

AwsCredentials::Found AwsCredentials::from_instance() {
  if (to_lower(variable("AWS_EC2_METADATA_DISABLED")) == "true") return std::optional<AwsKeys>();
  std::string host = variable("AWS_EC2_METADATA_SERVICE_ENDPOINT");
  if (host.empty()) host = kInstanceHost;
  while (host.ends_with('/')) host.pop_back();
  const Result<Bytes> token =
      body_of(deps_.network.machine, {.method = "PUT",
                                      .url = host + "/latest/api/token",
                                      .headers = {{"X-aws-ec2-metadata-token-ttl-seconds", "300"}},
                                      .timeout = kLocalPatience});
  if (!token.ok()) return token.error();
  const auto ask = [&](const std::string& path) {
    return body_of(deps_.network.machine,
                   {.url = host + "/latest/meta-data/iam/security-credentials/" + path,
                    .headers = {{"X-aws-ec2-metadata-token", *token}},
                    .timeout = kLocalPatience});
  };
  const Result<Bytes> role = ask("");
  if (!role.ok()) return role.error();
  const Result<Bytes> json = ask(percent_encode(trimmed(*role)));
  if (!json.ok()) return json.error();
  return parse_keys(*json);
}

}  // namespace rqlite::backup
