#include "services/backup/config.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <string_view>
#include <utility>

#include "common/base/duration.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "common/base/text_encoding.h"
#include "common/json/config.h"
#include "services/backup/aws_settings.h"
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
  if (from.read(name, text).ok()) {
    const auto duration = parse_duration(text);
    if (!duration) return invalid("time: invalid duration \"" + text + "\"");
    to = *duration;
  } else if (from.read(name, number).ok() && std::abs(number) < 9e18) {
    to = std::chrono::nanoseconds(static_cast<std::int64_t>(number));
  } else {
    return invalid("invalid duration");
  }
  return to <= std::chrono::nanoseconds::zero() ? invalid("invalid interval") : Status();
}

Status require(const std::string& value, std::string_view name) {
  return value.empty() ? invalid(std::string(name) + " is missing") : Status();
}

std::string as_url(std::string endpoint) {
  if (!endpoint.empty() && endpoint.find("://") == std::string::npos)
    endpoint.insert(0, "https://");
  while (endpoint.ends_with('/')) endpoint.pop_back();
  return endpoint;
}

// Earlier releases have started with any value of these keys, so an invalid one is only ignored.
std::string read_encryption_key(const ConfigObject& sub, std::string_view name,
                                std::string_view rule,
                                const std::function<bool(std::string_view)>& is_valid) {
  std::string value;
  if (sub.read(name, value).ok() && (value.empty() || is_valid(value))) return value;
  warn("rqlited", "backups ignore {}, which {}", name, rule);
  return {};
}

bool is_kms_key_name(std::string_view name) {
  if (name.ends_with('/')) return false;
  for (const std::string_view word : {"projects", "locations", "keyRings", "cryptoKeys"}) {
    if (take_until(name, '/') != word || take_until(name, '/').empty()) return false;
  }
  return name.empty();
}

Result<Place> parse_s3(const ConfigObject& sub) {
  S3Config s3;
  RETURN_IF_ERROR(sub.read("region", s3.region));
  RETURN_IF_ERROR(sub.read("bucket", s3.bucket));
  RETURN_IF_ERROR(sub.read("path", s3.path));
  RETURN_IF_ERROR(sub.read("access_key_id", s3.access_key_id));
  RETURN_IF_ERROR(sub.read("secret_access_key", s3.secret_access_key));
  RETURN_IF_ERROR(sub.read("endpoint", s3.endpoint));
  RETURN_IF_ERROR(sub.read("force_path_style", s3.force_path_style));
  RETURN_IF_ERROR(require(s3.bucket, "bucket"));
  RETURN_IF_ERROR(require(s3.path, "path"));
  if (s3.access_key_id.empty() != s3.secret_access_key.empty()) {
    warn("rqlited",
         "only one of access_key_id and secret_access_key is set, so backups use the credentials "
         "of the AWS tools instead");
  }
  s3.endpoint = as_url(s3.endpoint);
  s3.encryption =
      read_encryption_key(sub, "server_side_encryption", "must be AES256, aws:kms or aws:kms:dsse",
                          [](std::string_view kind) {
                            return kind == "AES256" || kind == "aws:kms" || kind == "aws:kms:dsse";
                          });
  s3.kms_key_id = read_encryption_key(
      sub, "sse_kms_key_id",
      "must be one line, with server_side_encryption aws:kms or aws:kms:dsse",
      [&](std::string_view id) {
        return s3.encryption.starts_with("aws:kms") && std::ranges::none_of(id, is_ascii_control);
      });
  return Place(std::move(s3));
}

Result<Place> parse_gcs(const ConfigObject& sub) {
  GcsConfig gcs;
  std::string endpoint;
  RETURN_IF_ERROR(sub.read("bucket", gcs.bucket));
  RETURN_IF_ERROR(sub.read("name", gcs.name));
  RETURN_IF_ERROR(sub.read("credentials_path", gcs.credentials_path));
  RETURN_IF_ERROR(sub.read("endpoint", endpoint));
  RETURN_IF_ERROR(require(gcs.bucket, "bucket"));
  RETURN_IF_ERROR(require(gcs.name, "name"));
  RETURN_IF_ERROR(require(gcs.credentials_path, "credentials_path"));
  gcs.kms_key_name = read_encryption_key(sub, "kms_key_name",
                                         "must be projects/P/locations/L/keyRings/R/cryptoKeys/K",
                                         is_kms_key_name);
  sub.allow({"project_id"});  // of rqlite; no request needs it
  while (endpoint.ends_with('/')) endpoint.pop_back();
  if (!endpoint.empty()) gcs.endpoint = std::move(endpoint);
  return Place(std::move(gcs));
}

Result<Place> parse_directory(const ConfigObject& sub) {
  DirectoryConfig directory;
  RETURN_IF_ERROR(sub.read("dir", directory.dir));
  RETURN_IF_ERROR(sub.read("name", directory.name));
  if (!directory.dir.starts_with('/')) {
    return invalid("directory path must be absolute: " + directory.dir);
  }
  while (directory.dir.size() > 1 && directory.dir.ends_with('/')) directory.dir.pop_back();
  const std::string& name = directory.name;
  if (name.empty() || name == "." || name.find('/') != std::string::npos ||
      name.find("..") != std::string::npos) {
    return invalid("invalid file parameter: " + name +
                   " (must be a simple filename without path separators)");
  }
  if (name == kReserved) {
    return invalid("invalid file parameter: " + name +
                   " (the file with this name describes the last backup)");
  }
  return Place(std::move(directory));
}

// What both files have in common.
struct Envelope {
  ConfigObject object;
  std::string type;
  ConfigObject sub;
};

Result<Envelope> parse_envelope(BytesView json, std::string_view duration,
                                std::chrono::nanoseconds& to) {
  Result<ConfigObject> object = ConfigObject::parse(json);
  if (!object.ok()) return object.error();
  std::string type;
  std::int64_t version = 0;
  RETURN_IF_ERROR(object->read("type", type));
  RETURN_IF_ERROR(object->read("version", version));
  if (version > kVersionMax) return invalid("invalid version");
  RETURN_IF_ERROR(read_duration(*object, duration, to));
  if (type != "s3" && type != "gcs" && type != "file") return invalid("unsupported storage type");
  if (!object->has("sub")) return invalid("unexpected end of JSON input");
  Result<ConfigObject> sub = object->object("sub");
  if (!sub.ok()) return sub.error();
  return Envelope{std::move(*object), std::move(type), std::move(*sub)};
}

Result<Place> parse_place(const Envelope& envelope) {
  if (envelope.type == "s3") return parse_s3(envelope.sub);
  if (envelope.type == "gcs") return parse_gcs(envelope.sub);
  return parse_directory(envelope.sub);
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
  for (const auto& [name, count] : {std::pair{"last", &keep.last},
                                    {"hourly", &keep.hourly},
                                    {"daily", &keep.daily},
                                    {"weekly", &keep.weekly},
                                    {"monthly", &keep.monthly},
                                    {"yearly", &keep.yearly}}) {
    std::int64_t number = 0;
    RETURN_IF_ERROR(tiers->read(name, number).with_context("keep"));
    if (number < 0) return invalid("keep: " + std::string(name) + " must not be negative");
    *count = static_cast<std::uint64_t>(number);
  }
  // A misspelt tier would delete the backups that it was meant to keep.
  if (const std::vector<std::string> unknown = tiers->unknown_keys(); !unknown.empty()) {
    return invalid("keep has the unknown tier \"" + unknown.front() +
                   "\": the tiers are last, hourly, daily, weekly, monthly and yearly");
  }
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

Result<RestoreConfig> parse_restore(BytesView json, bool is_offline) {
  RestoreConfig config;
  const Result<Envelope> envelope = parse_envelope(json, "timeout", config.timeout);
  if (!envelope.ok()) return envelope.error();
  std::string time;
  RETURN_IF_ERROR(envelope->object.read("continue_on_failure", config.continue_on_failure));
  RETURN_IF_ERROR(envelope->object.read("continue_if_missing", config.continue_if_missing));
  RETURN_IF_ERROR(envelope->object.read("timestamp", config.timestamp));
  RETURN_IF_ERROR(envelope->object.read("inexact", config.inexact));
  RETURN_IF_ERROR(envelope->object.read("time", time));
  if (time == "latest") {
    config.time = WallTime::max();
  } else if (envelope->object.has("time")) {
    config.time = parse_time(time);
    if (!config.time) {
      return invalid("invalid time \"" + time +
                     "\": must be \"latest\" or a time in UTC such as 2026-07-05T12:00:00Z");
    }
    *config.time += fraction_in(time);
  }
  const Result<Nanos> history = read_history(envelope->object);
  if (!history.ok()) return history.error();
  if (*history > Nanos::zero()) {
    if (!config.timestamp && !config.time) return invalid("history requires timestamp or time");
    config.history = RestoreConfig::History::kOn;
  } else if (envelope->object.has("history")) {
    config.history = RestoreConfig::History::kOff;
  }
  Result<Place> place = parse_place(*envelope);
  if (!place.ok()) return place.error();
  config.place = std::move(*place);
  // The file may serve -auto-backup, too.
  envelope->object.allow({"interval", "no_compress", "vacuum", "keep", "prune_predecessors",
                          "replaces", "verify", "stop_timeout", "backup_at_stop", "handover"});
  envelope->object.warn_of_unknown_keys(is_offline ? "-auto-backup" : "-auto-restore");
  return config;
}

template <typename Config>
Result<Config> read_config(const std::string& flag, const std::string& path, FileSystem& files,
                           const Environment& environment,
                           Result<Config> (*parse)(BytesView) = Config::parse) {
  const Result<Bytes> text = read_text_file(files, path);
  if (!text.ok()) return text.error().with_context("failed to read " + flag + " file");
  const Result<Bytes> json =
      trimmed(*text).empty() ? invalid(path + " is empty") : with_variables(*text, environment);
  Result<Config> config = json.ok() ? parse(*json) : json.error();
  if (!config.ok()) return config.error().with_context("failed to parse " + flag + " file");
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
  std::string missing;
  Bytes expanded = expand_environment(text, [&](const std::string& name) {
    std::optional<std::string> value = environment(name);
    // Only shells have variables such as $1 and $?, which are always empty here.
    const bool is_of_shells = name.find_first_of("*#$@!?-0123456789") == 0;
    if (!value && !is_of_shells && missing.empty()) missing = name;
    // No error, because one template may serve machines with keys and machines with a role.
    if (value && value->empty()) {
      warn("rqlited",
           "the environment variable {} is empty, so a backup setting that consists only of this "
           "variable uses its default, such as other credentials",
           name);
    }
    return value;
  });
  if (!missing.empty()) return invalid("the environment variable " + missing + " is not set");
  return expanded;
}

Result<BackupConfig> BackupConfig::parse(BytesView json) {
  BackupConfig config;
  const Result<Envelope> envelope = parse_envelope(json, "interval", config.interval);
  if (!envelope.ok()) return envelope.error();
  if (config.interval == std::chrono::nanoseconds::zero()) return invalid("invalid interval");
  const ConfigObject& object = envelope->object;
  std::string verify;
  bool no_compress = false;
  RETURN_IF_ERROR(object.read("timestamp", config.timestamp));
  RETURN_IF_ERROR(object.read("no_compress", no_compress));
  RETURN_IF_ERROR(object.read("vacuum", config.vacuum));
  RETURN_IF_ERROR(object.read("prune_predecessors", config.prune_predecessors));
  RETURN_IF_ERROR(read_duration(object, "stop_timeout", config.stop_timeout));
  RETURN_IF_ERROR(object.read("backup_at_stop", config.backup_at_stop));
  if (object.has("handover")) RETURN_IF_ERROR(object.read("handover", config.handover.emplace()));
  RETURN_IF_ERROR(object.read("replaces", config.replaces));
  RETURN_IF_ERROR(object.read("verify", verify));
  config.compress = !no_compress;
  if (!verify.empty() && verify != "restore") {
    return invalid("invalid verify \"" + verify + "\": must be \"restore\"");
  }
  config.verify = !verify.empty();
  const Result<Keep> keep = read_keep(object);
  if (!keep.ok()) return keep.error();
  config.keep = *keep;
  config.has_daily_copies = !config.timestamp && !keep->is_set();
  // Without time stamps, only the backup itself can be kept, which turns the daily copies off.
  if (!config.timestamp && config.keep == Keep{.last = 1}) config.keep = {};
  if (config.keep.is_set() && !config.timestamp) return invalid("keep requires timestamp");
  if (config.prune_predecessors && !config.keep.is_set())
    return invalid("prune_predecessors requires keep");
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
  Result<Place> place = parse_place(*envelope);
  if (!place.ok()) return place.error();
  config.place = std::move(*place);
  // The file may serve -auto-restore, too.
  object.allow({"timeout", "continue_on_failure", "continue_if_missing", "time", "inexact"});
  object.warn_of_unknown_keys("-auto-backup");
  return config;
}

Result<RestoreConfig> RestoreConfig::parse(BytesView json) { return parse_restore(json, false); }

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
  return read_config<RestoreConfig>("auto-backup", path, files, environment,
                                    [](BytesView json) { return parse_restore(json, true); });
}

}  // namespace rqlite::backup
