#include "services/backup/config.h"

#include <algorithm>
#include <cmath>
#include <set>
#include <string_view>
#include <utility>

#include "common/base/duration.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "common/base/text_encoding.h"
#include "common/json/config.h"
#include "common/json/mistakes.h"
#include "services/backup/aws_settings.h"
#include "services/backup/google_token.h"
#include "services/backup/object_names.h"

namespace rqlite::backup {
namespace {

constexpr std::int64_t kVersionMax = 1;
constexpr Nanos kHistoryMin = std::chrono::milliseconds(100);

// The file that describes the last backup in a directory.
constexpr std::string_view kReserved = "METADATA.json";

// A text such as "5m", or a number of nanoseconds.
Status read_duration(const ConfigObject& from, std::string_view name,
                     std::chrono::nanoseconds& to) {
  if (!from.has(name)) return {};
  std::string text;
  double number = 0;
  std::optional<Nanos> duration;
  if (from.read(name, text).ok()) {
    duration = parse_duration(text);
  } else if (from.read(name, number).ok() && std::abs(number) < 9e18) {
    duration = Nanos(static_cast<std::int64_t>(number));
  }
  if (!duration || *duration <= Nanos::zero()) {
    return invalid(fmt::format(R"(invalid {}: must be a positive duration such as "5m")", name));
  }
  to = *duration;
  return {};
}

Status read_required(const ConfigObject& from, std::string_view name, std::string& to) {
  RETURN_IF_ERROR(from.read(name, to));
  return to.empty() ? invalid(std::string(name) + " is missing") : Status();
}

std::string as_url(std::string endpoint) {
  if (!endpoint.empty() && endpoint.find("://") == std::string::npos)
    endpoint.insert(0, "https://");
  while (endpoint.ends_with('/')) endpoint.pop_back();
  return endpoint;
}

bool is_kms_key_name(std::string_view name) {
  if (name.ends_with('/')) return false;
  for (const std::string_view word : {"projects", "locations", "keyRings", "cryptoKeys"}) {
    if (take_until(name, '/') != word || take_until(name, '/').empty()) return false;
  }
  return name.empty();
}

Status read_s3_encryption(const ConfigObject& sub, S3Config& s3) {
  Mistakes mistakes;
  mistakes.add(sub.read_protection("server_side_encryption", s3.encryption));
  mistakes.add(sub.read_protection("sse_kms_key_id", s3.kms_key_id));
  const bool uses_kms = s3.encryption == "aws:kms" || s3.encryption == "aws:kms:dsse";
  if (!s3.encryption.empty() && s3.encryption != "AES256" && !uses_kms) {
    mistakes.add(invalid("server_side_encryption must be AES256, aws:kms or aws:kms:dsse"));
  } else if (!s3.kms_key_id.empty() && !uses_kms) {
    mistakes.add(invalid("sse_kms_key_id requires server_side_encryption aws:kms or aws:kms:dsse"));
  }
  if (std::ranges::any_of(s3.kms_key_id, is_ascii_control)) {
    mistakes.add(invalid("sse_kms_key_id must be one line"));
  }
  return mistakes.status();
}

S3Config read_s3(const ConfigObject& sub, Mistakes& mistakes) {
  S3Config s3;
  mistakes.add(sub.read("region", s3.region));
  mistakes.add(read_required(sub, "bucket", s3.bucket));
  mistakes.add(read_required(sub, "path", s3.path));
  mistakes.add(sub.read("access_key_id", s3.access_key_id));
  mistakes.add(sub.read("secret_access_key", s3.secret_access_key));
  mistakes.add(sub.read("endpoint", s3.endpoint));
  mistakes.add(sub.read("force_path_style", s3.force_path_style));
  mistakes.add(read_s3_encryption(sub, s3));
  if (s3.access_key_id.empty() != s3.secret_access_key.empty()) {
    mistakes.add(
        invalid("either both access_key_id and secret_access_key must be set, or neither"));
  }
  s3.endpoint = as_url(s3.endpoint);
  return s3;
}

GcsConfig read_gcs(const ConfigObject& sub, Mistakes& mistakes) {
  GcsConfig gcs;
  std::string endpoint;
  mistakes.add(read_required(sub, "bucket", gcs.bucket));
  mistakes.add(read_required(sub, "name", gcs.name));
  mistakes.add(read_required(sub, "credentials_path", gcs.credentials_path));
  mistakes.add(sub.read("endpoint", endpoint));
  mistakes.add(sub.read_protection("kms_key_name", gcs.kms_key_name));
  if (!gcs.kms_key_name.empty() && !is_kms_key_name(gcs.kms_key_name)) {
    mistakes.add(invalid("kms_key_name must be projects/P/locations/L/keyRings/R/cryptoKeys/K"));
  }
  sub.allow({"project_id"});  // of rqlite; no request needs it
  while (endpoint.ends_with('/')) endpoint.pop_back();
  if (!endpoint.empty()) gcs.endpoint = std::move(endpoint);
  return gcs;
}

Status check_file_name(const std::string& name) {
  if (name == "." || name.find('/') != std::string::npos || name.find("..") != std::string::npos) {
    return invalid("invalid file parameter: " + name +
                   " (must be a simple filename without path separators)");
  }
  if (name == kReserved) {
    return invalid("invalid file parameter: " + name +
                   " (the file with this name describes the last backup)");
  }
  return {};
}

DirectoryConfig read_directory(const ConfigObject& sub, Mistakes& mistakes) {
  DirectoryConfig directory;
  if (mistakes.add(read_required(sub, "dir", directory.dir)) && !directory.dir.starts_with('/')) {
    mistakes.add("dir", invalid("directory path must be absolute: " + directory.dir));
  }
  while (directory.dir.size() > 1 && directory.dir.ends_with('/')) directory.dir.pop_back();
  mistakes.add(read_required(sub, "name", directory.name));
  mistakes.add("name", check_file_name(directory.name));
  return directory;
}

// Reads the keys that both files have in common.
Status read_place(const ConfigObject& from, Place& to) {
  Mistakes mistakes;
  std::int64_t version = 0;
  if (!from.read("version", version).ok() || version > kVersionMax) {
    mistakes.add(invalid("invalid version: must be 1"));
  }
  const bool has_sub = from.has("sub");
  if (!has_sub) mistakes.add(invalid("sub is missing"));
  std::string type;
  if (!from.read("type", type).ok() || (type != "s3" && type != "gcs" && type != "file")) {
    // Without a type, the keys of `sub` cannot be checked.
    mistakes.add(invalid("unsupported storage type: type must be s3, gcs or file"));
    return mistakes.status();
  }
  const Result<ConfigObject> sub = from.object("sub");
  if (!has_sub || !mistakes.add(sub.status())) return mistakes.status();
  if (type == "s3") {
    to = read_s3(*sub, mistakes);
  } else if (type == "gcs") {
    to = read_gcs(*sub, mistakes);
  } else {
    to = read_directory(*sub, mistakes);
  }
  return mistakes.status();
}

struct TextOfPlace {
  std::string operator()(const S3Config& s3) const {
    return (s3.is_aws() ? "s3:/" : s3.endpoint) + "/" + s3.bucket + "/" + s3.path;
  }
  std::string operator()(const GcsConfig& gcs) const {
    return "gs://" + gcs.bucket + "/" + gcs.name;
  }
  std::string operator()(const DirectoryConfig& directory) const {
    return "dir:" + directory.dir + ", file:" + directory.name;
  }
};

struct NameOfPlace {
  const std::string& operator()(const S3Config& s3) const { return s3.path; }
  const std::string& operator()(const GcsConfig& gcs) const { return gcs.name; }
  const std::string& operator()(const DirectoryConfig& directory) const { return directory.name; }
};

// 0: the key is absent, or "off".
Result<Nanos> read_history(const ConfigObject& from) {
  std::string text = "off";
  const bool is_text = from.read("history", text).ok();
  if (is_text && text == "off") return Nanos::zero();
  const std::optional<Nanos> every = is_text ? parse_duration(text) : std::nullopt;
  if (every && *every >= kHistoryMin) return *every;
  return invalid(R"(invalid history: must be "off", or a duration such as "5s" of at least )" +
                 format_duration(kHistoryMin));
}

// A number, which is the tier `last`, or an object with tiers.
Result<Keep> read_keep(const ConfigObject& from) {
  if (!from.has("keep")) return Keep();
  if (std::int64_t last = 0; from.read("keep", last).ok()) {
    if (last < 1) return invalid("keep must be greater than 0");
    return Keep{.last = static_cast<std::uint64_t>(last)};
  }
  const Result<ConfigObject> tiers = from.object("keep");
  if (!tiers.ok()) {
    return invalid(R"(keep must be a number, or tiers such as {"hourly": 48, "daily": 30})");
  }
  Keep keep;
  Mistakes mistakes;
  for (const auto& [name, count] : {std::pair{"last", &keep.last},
                                    {"hourly", &keep.hourly},
                                    {"daily", &keep.daily},
                                    {"weekly", &keep.weekly},
                                    {"monthly", &keep.monthly},
                                    {"yearly", &keep.yearly}}) {
    std::int64_t number = 0;
    mistakes.add("keep", tiers->read(name, number));
    if (number < 0) mistakes.add("keep", invalid(std::string(name) + " must not be negative"));
    *count = static_cast<std::uint64_t>(number);
  }
  RETURN_IF_ERROR(mistakes.status());
  if (!keep.is_set()) return invalid("keep must have a tier that is greater than 0");
  return keep;
}

// What parse_time() ignores, in whole milliseconds.
std::chrono::milliseconds fraction_in(const std::string& time) {
  const std::size_t dot = time.find('.');
  if (dot == std::string::npos) return {};
  std::string digits = time.substr(dot + 1, time.size() - dot - 2);
  digits.resize(3, '0');
  return std::chrono::milliseconds(to_number(digits).value_or(0));
}

Status read_restore_time(const ConfigObject& from, std::optional<WallTime>& to) {
  if (!from.has("time")) return {};
  std::string time;
  RETURN_IF_ERROR(from.read("time", time));
  if (time == "latest") {
    to = WallTime::max();
    return {};
  }
  to = parse_time(time);
  if (!to) {
    return invalid("invalid time \"" + time +
                   "\": must be \"latest\" or a time in UTC such as 2026-07-05T12:00:00Z");
  }
  *to += fraction_in(time);
  return {};
}

// Precondition: `timestamp` and `prune_predecessors` are read.
Status read_retention(const ConfigObject& object, BackupConfig& config) {
  const Result<Keep> keep = read_keep(object);
  if (!keep.ok()) return keep.error();
  config.keep = *keep;
  config.has_daily_copies = !config.timestamp && !keep->is_set();
  // Without time stamps, only the backup itself can be kept, which turns the daily copies off.
  if (!config.timestamp && config.keep == Keep{.last = 1}) config.keep = {};
  if (config.keep.is_set() && !config.timestamp) return invalid("keep requires timestamp");
  if (config.prune_predecessors && !config.keep.is_set())
    return invalid("prune_predecessors requires keep");
  return {};
}

// Precondition: the keys that `history` requires or excludes are read.
Status read_archive(const ConfigObject& object, BackupConfig& config) {
  const Result<Nanos> history = read_history(object);
  if (!history.ok()) return history.error();
  config.history = *history;
  if (config.history > Nanos::zero()) {
    if (!config.timestamp) return invalid("history requires timestamp");
    if (config.vacuum) return invalid("history cannot be combined with vacuum");
    if (!config.backup_at_stop) return invalid("history requires backup_at_stop");
  }
  if (config.handover == true && !config.backup_at_stop) {
    return invalid("handover requires backup_at_stop");
  }
  return {};
}

template <typename Config>
Result<Config> read_config(const std::string& flag, const std::string& path, FileSystem& files,
                           const Environment& environment) {
  const Result<Bytes> text = read_text_file(files, path);
  if (!text.ok()) return text.error().with_context("failed to read " + flag + " file");
  const std::string failed = "failed to parse " + flag + " file: " + path;
  if (trimmed(*text).empty()) return invalid(failed + " is empty");
  const Result<Bytes> json = with_variables(*text, environment);
  Result<Config> config = json.ok() ? Config::parse(*json) : json.error();
  if (!config.ok()) return mistakes_in(failed, config.error());
  if (const auto* const gcs = std::get_if<GcsConfig>(&config->place)) {
    RETURN_IF_ERROR(mistakes_in(failed + ": credentials_path",
                                ServiceAccount::read(files, gcs->credentials_path).status()));
  }
  if (auto* const s3 = std::get_if<S3Config>(&config->place)) {
    const AwsSettings settings(files, environment);
    if (s3->endpoint.empty()) s3->endpoint = as_url(settings.endpoint("s3"));
    s3->ca_file = settings.ca_file();
  }
  return config;
}

}  // namespace

std::string text_of(const Place& place) { return std::visit(TextOfPlace(), place); }

std::string ca_file_of(const Place& place) {
  const auto* const s3 = std::get_if<S3Config>(&place);
  return s3 == nullptr ? "" : s3->ca_file;
}

const std::string& name_of(const Place& place) { return std::visit(NameOfPlace(), place); }

Result<Bytes> with_variables(BytesView text, const Environment& environment) {
  std::set<std::string> missing;
  Bytes expanded = expand_environment(text, [&](const std::string& name) {
    std::optional<std::string> value = environment(name);
    // Only shells have variables such as $1 and $?, which are always empty here.
    const bool is_of_shells = name.find_first_of("*#$@!?-0123456789") == 0;
    if (!value && !is_of_shells) missing.insert(name);
    // No error, because one template may serve machines with keys and machines with a role.
    if (value && value->empty()) {
      warn("rqlited",
           "the environment variable {} is empty, so a backup setting that consists only of this "
           "variable uses its default, such as other credentials",
           name);
    }
    return value;
  });
  Mistakes mistakes;
  for (const std::string& name : missing) {
    mistakes.add(invalid("the environment variable " + name + " is not set"));
  }
  RETURN_IF_ERROR(mistakes.status());
  return expanded;
}

Result<BackupConfig> BackupConfig::parse(BytesView json) {
  const Result<ConfigObject> parsed = ConfigObject::parse(json);
  if (!parsed.ok()) return parsed.error();
  const ConfigObject& object = *parsed;
  BackupConfig config;
  Mistakes mistakes;
  std::string verify;
  bool no_compress = false;
  mistakes.add(read_place(object, config.place));
  if (!object.has("interval")) mistakes.add(invalid("interval is missing"));
  mistakes.add(read_duration(object, "interval", config.interval));
  mistakes.add(object.read("timestamp", config.timestamp));
  mistakes.add(object.read("no_compress", no_compress));
  mistakes.add(object.read("vacuum", config.vacuum));
  mistakes.add(object.read("prune_predecessors", config.prune_predecessors));
  mistakes.add(read_duration(object, "stop_timeout", config.stop_timeout));
  mistakes.add(object.read("backup_at_stop", config.backup_at_stop));
  if (object.has("handover")) mistakes.add(object.read("handover", config.handover.emplace()));
  mistakes.add(object.read("replaces", config.replaces));
  mistakes.add(object.read_protection("verify", verify));
  config.compress = !no_compress;
  if (!verify.empty() && verify != "restore") {
    mistakes.add(invalid("invalid verify \"" + verify + "\": must be \"restore\""));
  }
  config.verify = !verify.empty();
  mistakes.add(read_retention(object, config));
  mistakes.add(read_archive(object, config));
  // The file may serve -auto-restore, too.
  object.allow({"timeout", "continue_on_failure", "continue_if_missing", "time", "inexact"});
  mistakes.add(object.check_keys());
  RETURN_IF_ERROR(mistakes.status());
  return config;
}

Result<RestoreConfig> RestoreConfig::parse(BytesView json) {
  const Result<ConfigObject> parsed = ConfigObject::parse(json);
  if (!parsed.ok()) return parsed.error();
  const ConfigObject& object = *parsed;
  RestoreConfig config;
  Mistakes mistakes;
  mistakes.add(read_place(object, config.place));
  mistakes.add(read_duration(object, "timeout", config.timeout));
  mistakes.add(object.read("continue_on_failure", config.continue_on_failure));
  mistakes.add(object.read("continue_if_missing", config.continue_if_missing));
  mistakes.add(object.read("timestamp", config.timestamp));
  mistakes.add(object.read("inexact", config.inexact));
  mistakes.add(read_restore_time(object, config.time));
  const Result<Nanos> history = read_history(object);
  if (mistakes.add(history.status()) && object.has("history")) {
    config.history = *history > Nanos::zero() ? History::kOn : History::kOff;
  }
  if (config.history == History::kOn && !config.timestamp && !object.has("time")) {
    mistakes.add(invalid("history requires timestamp or time"));
  }
  // The file may serve -auto-backup, too.
  object.allow({"interval", "no_compress", "vacuum", "keep", "prune_predecessors", "replaces",
                "verify", "stop_timeout", "backup_at_stop", "handover"});
  mistakes.add(object.check_keys());
  RETURN_IF_ERROR(mistakes.status());
  return config;
}

Result<BackupConfig> read_backup_config(const std::string& path, FileSystem& files,
                                        const Environment& environment) {
  return read_config<BackupConfig>("auto-backup", path, files, environment);
}

Result<RestoreConfig> read_restore_config(const std::string& path, FileSystem& files,
                                          const Environment& environment) {
  return read_config<RestoreConfig>("auto-restore", path, files, environment);
}

Result<RestoreConfig> read_offline_config(const std::string& path, FileSystem& files,
                                          const Environment& environment) {
  return read_config<RestoreConfig>("auto-backup", path, files, environment);
}

}  // namespace rqlite::backup
