#include "services/backup/aws_settings.h"

#include <utility>

#include "common/base/text.h"
#include "common/base/text_encoding.h"

namespace rqlite::backup {

std::map<std::string, std::string> read_aws_section(BytesView text, std::string_view section) {
  std::map<std::string, std::string> settings;
  bool is_inside = false;
  std::string group;  // such as "s3."
  std::size_t group_indent = 0;
  while (!text.empty()) {
    const std::size_t indent = text.find_first_not_of(" \t");
    const std::string_view line = trimmed(take_until(text, '\n'));
    if (line.starts_with('[') && line.ends_with(']')) {
      is_inside = trimmed(line.substr(1, line.size() - 2)) == section;
      group.clear();
      continue;
    }
    const std::size_t equals = line.find('=');
    const bool is_comment = line.starts_with('#') || line.starts_with(';');
    if (!is_inside || is_comment || equals == std::string_view::npos) continue;
    if (indent <= group_indent) group.clear();
    const std::string name = group + to_lower(trimmed(line.substr(0, equals)));
    settings[name] = trimmed(line.substr(equals + 1));
    if (group.empty() && settings[name].empty()) {
      group = name + ".";
      group_indent = indent;
    }
  }
  return settings;
}

AwsSettings::AwsSettings(FileSystem& files, Environment environment)
    : files_(files), environment_(std::move(environment)) {}

std::string AwsSettings::variable(const std::string& name) const {
  return environment_(name).value_or("");
}

Bytes AwsSettings::text_of(const char* variable_name, const char* name) const {
  std::string path = variable(variable_name);
  const std::string home = variable("HOME");
  if (path.empty() && home.empty()) return {};
  if (path.empty()) path = home + "/.aws/" + name;
  const Result<Bytes> text = read_text_file(files_, path);
  return text.ok() ? *text : Bytes();  // most machines do not have these files
}

std::map<std::string, std::string> AwsSettings::profile_in(BytesView text) const {
  std::string profile = variable("AWS_PROFILE");
  if (profile.empty()) profile = "default";
  std::map<std::string, std::string> settings = read_aws_section(text, "profile " + profile);
  return settings.empty() ? read_aws_section(text, profile) : settings;
}

std::map<std::string, std::string> AwsSettings::credentials() const {
  return profile_in(text_of("AWS_SHARED_CREDENTIALS_FILE", "credentials"));
}

std::map<std::string, std::string> AwsSettings::config() const {
  return profile_in(text_of("AWS_CONFIG_FILE", "config"));
}

std::string AwsSettings::setting(const std::string& variable_name, const char* name) const {
  const std::string value = variable(variable_name);
  return value.empty() ? config()[name] : value;
}

std::string AwsSettings::region() const {
  std::string region = variable("AWS_REGION");
  if (region.empty()) region = setting("AWS_DEFAULT_REGION", "region");
  return region.empty() ? "us-east-1" : region;
}

std::string AwsSettings::endpoint(const std::string& service) const {
  const std::string ignores =
      setting("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "ignore_configured_endpoint_urls");
  if (to_lower(ignores) == "true") return "";
  std::string of_service = "AWS_ENDPOINT_URL_";
  for (const char c : service) of_service += to_upper(c);
  std::map<std::string, std::string> profile = config();
  std::map<std::string, std::string> services =
      read_aws_section(text_of("AWS_CONFIG_FILE", "config"), "services " + profile["services"]);
  for (const std::string& url : {variable(of_service), variable("AWS_ENDPOINT_URL"),
                                 services[service + ".endpoint_url"], profile["endpoint_url"]}) {
    if (!url.empty()) return url;
  }
  return "";
}

std::string AwsSettings::ca_file() const { return setting("AWS_CA_BUNDLE", "ca_bundle"); }

}  // namespace rqlite::backup
