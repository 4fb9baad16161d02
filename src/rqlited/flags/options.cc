#include "rqlited/flags/options.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <ranges>
#include <tuple>

#include "api/http/origin_policy.h"
#include "common/age/keys.h"
#include "common/base/duration.h"
#include "common/base/file_system.h"
#include "common/base/flags.h"
#include "common/base/text.h"
#include "common/base/time_zone.h"
#include "rqlited/flags/flag_table.h"
#include "rqlited/flags/help.h"
#include "rqlited/flags/protective.h"
#include "rqlited/flags/query_log.h"
#include "rqlited/flags/settings.h"
#include "rqlited/process_status.h"
#include "services/backup/encryption.h"
#include "storage/command/level.h"

namespace rqlite::rqlited {
namespace {

bool is_port(const std::string& text) {
  const std::optional<std::uint64_t> port = to_number(text);
  return port && *port <= 65535;
}

// A number, but not a valid port. A port may also be a name: "http".
bool is_beyond_ports(const std::string& text) {
  return text.find_first_not_of("0123456789") == std::string::npos && !text.empty() &&
         !is_port(text);
}

bool is_unspecified(const std::string& host) { return host == "0.0.0.0" || host == "::"; }

// Whether a header with this value stays one line.
bool is_header_value(const std::string& text) {
  return std::none_of(text.begin(), text.end(), is_ascii_control);
}

void note(Mistakes& mistakes, const std::optional<std::string>& wrong) {
  if (wrong) mistakes.add(invalid(*wrong));
}

// A node's founding record has room for this many.
constexpr std::int64_t kFoundersMax = 256;

std::optional<std::string> validate_discovery(const Options& options) {
  if (options.disco_mode.empty()) return std::nullopt;
  const std::optional<discovery::DiscoMode> mode = options.disco();
  if (!mode) return "disco mode must be one of consul-kv, etcd-kv, dns, or dns-srv";
  if (discovery::has_key(*mode)) {
    if (options.bootstrap_expect > 0) {
      return "bootstrapping not applicable when using " + options.disco_mode;
    }
    if (options.disco_key.empty()) return "-disco-key must not be empty";
  } else if (options.bootstrap_expect == 0 && !options.raft_non_voter) {
    return "bootstrap-expect value required when using " + options.disco_mode +
           " with a voting node";
  }
  return std::nullopt;
}

// Whether a URL can have this host. With a slash or an @ in it, the URL would lead elsewhere.
bool is_url_host(std::string_view host) {
  return std::ranges::all_of(host, [](char c) {
    return is_digit(c) || (to_lower(c) >= 'a' && to_lower(c) <= 'z') ||
           std::string_view("-._:").find(c) != std::string_view::npos;
  });
}

std::optional<std::string> validate_otlp(const Options& options) {
  if (options.otlp_cert.empty() != options.otlp_key.empty()) {
    return "either both -otlp-cert and -otlp-key must be set, or neither";
  }
  const bool has_tls_options =
      options.otlp_no_verify || !options.otlp_ca_cert.empty() || !options.otlp_cert.empty();
  if (options.otlp_endpoint.empty()) {
    const bool has_interval = options.otlp_metrics_interval != Options().otlp_metrics_interval;
    if (!has_tls_options && !options.otlp_insecure && !has_interval) return std::nullopt;
    return "OTLP options require -otlp-endpoint";
  }
  if (options.otlp_endpoint.find("://") != std::string::npos) {
    return "-otlp-endpoint must not include a protocol scheme";
  }
  std::string host;
  std::string port;
  if (!split_address(options.otlp_endpoint, host, port) || !is_url_host(host) || !is_port(port)) {
    return "-otlp-endpoint is not a valid address";
  }
  if (options.otlp_metrics_interval <= Options::Duration::zero()) {
    return "-otlp-metrics-interval must be greater than zero";
  }
  if (options.otlp_insecure && has_tls_options) {
    return "-otlp-insecure cannot be used with other OTLP TLS options";
  }
  return std::nullopt;
}

// To never remove nodes, users leave these flags out.
std::optional<std::string> validate_reap_times(const Flags& flags, const Options& options) {
  const std::pair<const char*, Options::Duration> times[] = {
      {"raft-reap-node-timeout", options.raft_reap_node_timeout},
      {"raft-reap-read-only-node-timeout", options.raft_reap_read_only_node_timeout}};
  for (const auto& [name, time] : times) {
    if (flags.was_given(name) && time <= Options::Duration::zero()) {
      return "-" + std::string(name) + " must be greater than 0";
    }
  }
  return std::nullopt;
}

std::optional<std::string> read_history_flags(const Flags& flags, Options& options) {
  // A size in another unit would silently delete the history.
  if (options.history_size > 0 && options.history_size < (1 << 20)) {
    return "-history-size must be 0, or at least 1048576";
  }
  if (!flags.was_given("history")) return std::nullopt;
  options.history = parse_long_duration(options.history_text);
  if (options.history) return std::nullopt;
  return "-history must be 0, or a duration such as 7d or 12h, up to 36500d";
}

void validate_protection(const Flags& flags, Mistakes& mistakes) {
  for (const Flags::Setting& setting : flags.settings()) {
    if (!setting.value.empty() || !is_protective(setting.name)) continue;
    // The empty value of a switch or a number is reported already.
    const auto names_it = [&](const std::string& text) {
      return text.starts_with(setting.source + ": ");
    };
    if (std::ranges::any_of(mistakes.texts(), names_it)) continue;
    const std::string place = setting.source == "the command line" ? "" : setting.source;
    mistakes.add(place, invalid("-" + setting.name +
                                " must not be empty: leave it out to run this node without that "
                                "protection"));
  }
}

// A private key must be refused here, before the settings are logged.
std::optional<std::string> validate_backup_keys(const Options& options) {
  const Result<backup::Encryption> encryption =
      backup::Encryption::parse(options.auto_backup_recipient);
  if (!encryption.ok()) return encryption.error().text();
  if (age::contains_identity(options.auto_backup_identity)) {
    return "-auto-backup-identity takes the path of a file, not the private key itself";
  }
  if (!options.auto_backup.empty()) return std::nullopt;
  if (!options.auto_backup_recipient.empty()) return "-auto-backup-recipient requires -auto-backup";
  if (!options.auto_backup_identity.empty() && options.auto_restore.empty()) {
    return "-auto-backup-identity requires -auto-backup or -auto-restore";
  }
  return std::nullopt;
}

// The program age takes one flag for each recipient. Here only the last would count, and the other
// keys would turn out to be useless when they are needed.
bool repeats_recipient(const std::vector<std::string>& arguments) {
  return std::ranges::count_if(arguments, [](std::string_view each) {
           const std::string_view name = each.substr(0, each.find('='));
           return name == "-auto-backup-recipient" || name == "--auto-backup-recipient";
         }) > 1;
}

void validate_times(const Options& options, Mistakes& mistakes) {
  for (const auto& [name, time, may_be_zero] :
       {std::tuple("write-queue-timeout", options.queue_timeout, true),
        {"write-queue-drain-timeout", options.queue_drain_timeout, true},
        {"write-queue-sync-interval", options.queue_sync_interval, false},
        {"write-timeout", options.write_timeout, true},
        {"transaction-idle", options.transaction_idle, false},
        {"transaction-interactive", options.transaction_interactive, false},
        {"transaction-timeout", options.transaction_timeout, false},
        {"slow-query", options.slow_query, true},
        {"auto-vacuum-int", options.auto_vacuum_int, true},
        {"auto-optimize-int", options.auto_optimize_int, true},
        {"raft-scrub-int", options.raft_scrub_int, true}}) {
    if (time.count() > 0 || (may_be_zero && time.count() == 0)) continue;
    note(mistakes,
         fmt::format("-{} must {}", name, may_be_zero ? "not be negative" : "be positive"));
  }
}

// Returns only the first error, because the advertised addresses may be copies of the others.
std::optional<std::string> validate_addresses(const Options& options) {
  std::string host;
  std::string port;
  if (options.raft_addr == options.http_addr) return "HTTP and Raft addresses must differ";
  if (starts_ignoring_case(options.http_addr, "http") ||
      starts_ignoring_case(options.http_adv_addr, "http")) {
    return "HTTP options should not include protocol (http:// or https://)";
  }
  if (!split_address(options.http_addr, host, port)) return "HTTP bind address not valid";
  if (is_beyond_ports(port)) return "HTTP bind port not valid";
  if (!split_address(options.http_adv_addr, host, port)) {
    return "HTTP advertised HTTP address not valid";
  }
  // The address is sent in headers.
  if (!is_header_value(options.http_adv_addr)) return "HTTP advertised HTTP address not valid";
  if (is_unspecified(host)) {
    return "advertised HTTP address is not routable (" + host +
           "), specify it via -http-addr or -http-adv-addr";
  }
  if (is_beyond_ports(port)) return "HTTP advertised port is not valid";
  if (!split_address(options.raft_addr, host, port)) return "raft bind address not valid";
  if (!is_port(port)) return "raft bind port not valid";
  if (!split_address(options.raft_adv_addr, host, port)) return "raft advertised address not valid";
  if (is_unspecified(host)) {
    return "advertised Raft address is not routable (" + host +
           "), specify it via -raft-addr or -raft-adv-addr";
  }
  if (!is_port(port)) return "raft advertised port is not valid";
  if (options.http_adv_addr == options.raft_adv_addr) {
    return "advertised HTTP and Raft addresses must differ";
  }
  return std::nullopt;
}

// Refuses flags that ask for something that the node would not do without another flag.
void validate_intentions(const Options& options, Mistakes& mistakes) {
  if (!options.http_cert.empty() && !options.http_ca_cert.empty() && !options.http_verify_client) {
    note(mistakes,
         "-http-ca-cert requires -http-verify-client: set that to refuse clients without a "
         "certificate, or leave -http-ca-cert out");
  }
  // The system's CAs would admit anyone who has a certificate from a public one. -node-ca-cert
  // alone does have an effect: it verifies the nodes to which this one connects.
  for (const auto& [port, is_unsafe] :
       {std::pair("http", options.http_verify_client && !options.http_cert.empty() &&
                              options.http_ca_cert.empty()),
        {"node", options.node_verify_client && !options.node_cert.empty() &&
                     options.node_ca_cert.empty()}}) {
    if (!is_unsafe) continue;
    note(mistakes, fmt::format("-{0}-verify-client requires -{0}-ca-cert: name the file with the "
                               "CAs whose certificates may connect",
                               port));
  }
  if (!options.node_verify_server_name.empty() && options.node_cert.empty()) {
    note(mistakes, "-node-verify-server-name requires -node-cert and -node-key");
  }
  if (!options.join_as.empty() && options.auth.empty()) {
    note(mistakes, "-join-as requires -auth, which has the password of that user");
  }
  // Such nodes come from addresses that the members do not know.
  const bool admits_strangers =
      options.disco() || options.raft_cluster_remove_shutdown || options.raft_remove_shutdown ||
      options.raft_reap_node_timeout > Options::Duration::zero() ||
      options.raft_reap_read_only_node_timeout > Options::Duration::zero();
  if (admits_strangers && options.http_verify_client && !options.node_verify_client &&
      options.join_as.empty()) {
    note(mistakes,
         "with -http-verify-client, a node that uses discovery, or returns after its removal, must "
         "prove who it is: set -node-verify-client or -join-as");
  }
  if (options.bootstrap_expect > 1 && options.is_alone()) {
    note(mistakes,
         "-bootstrap-expect requires -join or -disco-mode, to find the other nodes. For a single "
         "node, leave it out");
  }
}

// Adds the mistakes in the order that users of rqlite know.
void validate(const Options& options, Mistakes& mistakes) {
  std::string host;
  std::string port;
  if (options.data_directory.empty() && !options.check)
    note(mistakes, "data directory path is required");
  if (options.database.empty() || options.database.size() > 63 ||
      options.database.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_") !=
          std::string::npos) {
    note(mistakes, "-database must have 1 to 63 characters of a-z, 0-9, - and _");
  }
  if (!options.extensions().empty() && is_static_program()) {
    note(mistakes,
         "-extensions-path cannot be used: this is the static build of rqlited, which cannot "
         "load extensions. All other packages can; they need glibc 2.28 or newer");
  }
  for (const std::string& path : options.extensions()) {
    const Result<FileSystem::Kind> kind = posix_file_system().kind(path);
    if (kind.ok() && *kind == FileSystem::Kind::kNothing) {
      note(mistakes, "extension path does not exist: " + path);
    }
  }
  if (options.http_cert.empty() != options.http_key.empty()) {
    note(mistakes, "either both -http-cert and -http-key must be set, or neither");
  }
  if (options.node_cert.empty() != options.node_key.empty()) {
    note(mistakes, "either both -node-cert and -node-key must be set, or neither");
  }
  if (!options.http_verify_common_name.empty() && !options.http_verify_client) {
    note(mistakes, "-http-verify-common-name requires -http-verify-client");
  }
  if (!options.node_verify_common_name.empty() && !options.node_verify_client) {
    note(mistakes, "-node-verify-common-name requires -node-verify-client");
  }
  note(mistakes, validate_addresses(options));
  if (options.bootstrap_expect > 0 && options.raft_non_voter) {
    note(mistakes, "bootstrapping only applicable to voting nodes");
  }
  for (const std::string& address : options.join()) {
    if (!split_address(address, host, port))
      note(mistakes, address + " is an invalid join address");
    if (options.bootstrap_expect == 0 &&
        (address == options.raft_adv_addr || address == options.raft_addr)) {
      note(mistakes, "node cannot join with itself unless bootstrapping");
    }
  }
  if (!options.auto_restore.empty() && !options.join_text.empty() &&
      options.bootstrap_expect == 0) {
    note(mistakes, "auto-restoring cannot be used when joining a cluster");
  }
  if (!options.disco_mode.empty() && !options.join_text.empty()) {
    note(mistakes, "disco mode cannot be used when also explicitly joining a cluster");
  }
  note(mistakes, validate_discovery(options));
  note(mistakes, validate_otlp(options));
  if (options.auth_jwt_require_user &&
      (options.auth.empty() || options.auth_jwt_key_file.empty())) {
    note(mistakes, "-auth-jwt-require-user requires -auth and -auth-jwt-key-file");
  }
  note(mistakes, validate_backup_keys(options));
  if (options.bootstrap_expect < 0) note(mistakes, "-bootstrap-expect must not be negative");
  if (options.bootstrap_expect > kFoundersMax) {
    note(mistakes, "-bootstrap-expect must not be more than " + std::to_string(kFoundersMax));
  }
  if (options.bootstrap_expect_timeout <= Options::Duration::zero()) {
    note(mistakes, "-bootstrap-expect-timeout must be greater than 0");
  }
  if (!is_header_value(options.raft_adv_addr)) note(mistakes, "raft advertised address not valid");
  if (options.http_cert.empty() && (!options.http_ca_cert.empty() || options.http_verify_client)) {
    note(mistakes, "-http-ca-cert and -http-verify-client require -http-cert and -http-key");
  }
  if (options.node_cert.empty() && (!options.node_ca_cert.empty() || options.node_verify_client)) {
    note(mistakes, "-node-ca-cert and -node-verify-client require -node-cert and -node-key");
  }
  validate_intentions(options, mistakes);
  if (options.held(command::kLevelServed) < command::kLevelServed) {
    note(mistakes,
         fmt::format("-cluster-level-max must be 0, or at least {}: a cluster can go back only to "
                     "release {}",
                     command::kLevelServed, command::kPreviousRelease));
  }
  if (options.join_attempts < 1) note(mistakes, "-join-attempts must be greater than 0");
  if (options.join_interval < Options::Duration::zero()) {
    note(mistakes, "-join-interval must not be negative");
  }
  if (options.cluster_connect_timeout <= Options::Duration::zero()) {
    note(mistakes, "-cluster-connect-timeout must be greater than 0");
  }
  if (!is_header_value(options.http_allow_origin)) {
    note(mistakes, "-http-allow-origin must not hold control characters");
  }
  if (const Status hosts = http::check_hosts(options.http_allow_host); !hosts.ok()) {
    note(mistakes, "-http-allow-host: " + hosts.text());
  }
  if (!options.time_zone.empty()) {
    const Status known = TimeZone::named(options.time_zone).status();
    if (!known.ok()) note(mistakes, "-time-zone: " + known.text());
  }
  if (options.queue_capacity < 1) note(mistakes, "-write-queue-capacity must be greater than 0");
  if (options.queue_batch_size < 1)
    note(mistakes, "-write-queue-batch-size must be greater than 0");
  if (options.queue_bytes_max < 1) note(mistakes, "-write-queue-max-bytes must be greater than 0");
  if (options.queue_spool_bytes > 0 && options.queue_spool_bytes < (64 << 10)) {
    note(mistakes, "-write-queue-spool-bytes must be 0, or at least 65536");
  }
  validate_times(options, mistakes);
  if (options.read_connections_max < 0) note(mistakes, "-db-max-ro-conns must not be negative");
  if (options.raft_apply_timeout < Options::Duration::zero()) {
    note(mistakes, "-raft-apply-timeout must not be negative");
  }
}

// Statements of clients could otherwise write files that this node reads at its start.
std::optional<std::string> settle_vacuum_into_dir(Options& options) {
  if (options.vacuum_into_dir.empty()) return std::nullopt;
  const std::filesystem::path folder(options.vacuum_into_dir);
  if (!folder.is_absolute()) return "-vacuum-into-dir must be an absolute path";
  std::error_code error;
  const std::filesystem::path real = std::filesystem::weakly_canonical(folder, error) / "";
  if (error) return "-vacuum-into-dir: " + error.message();
  const std::filesystem::path data =
      std::filesystem::weakly_canonical(options.data_directory, error) / "";
  if (error) return "data directory: " + error.message();
  if (!options.data_directory.empty() && real.string().starts_with(data.string())) {
    return "-vacuum-into-dir must not be in the data directory";
  }
  options.vacuum_into_dir = (folder.lexically_normal() / "").string();
  options.vacuum_into_dir.pop_back();
  return std::nullopt;
}

Status settle_data_directory(Options& options) {
  if (options.data_directory.empty()) return {};
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(options.data_directory, error);
  if (error) return invalid(error.message());
  options.data_directory = absolute.lexically_normal().string();
  if (options.data_directory.size() > 1 && options.data_directory.back() == '/') {
    options.data_directory.pop_back();
  }
  return {};
}

Status settle_query_log(const Flags& flags, Options& options) {
  if (options.query_log.empty()) return {};
  return flags.was_given("slow-query") || flags.was_given("slow-query-parameters")
             ? invalid("cannot be combined with the flags -slow-query*")
             : translate_query_log(options, posix_file_system());
}

CommandLine exit_with(int code, std::string output) {
  CommandLine line;
  line.output = std::move(output);
  line.exit_code = code;
  return line;
}

CommandLine fatal(const std::string& why) { return exit_with(1, "fatal: " + why + "\n"); }

std::vector<std::string> parts_of(const std::string& text) {
  std::vector<std::string> parts;
  for (const auto part : std::views::split(text, ',')) parts.emplace_back(part.begin(), part.end());
  return parts;
}

std::optional<raft::LogLevel> known_log_level(std::string_view text) {
  if (equal_ignoring_case(text, "ERROR")) return raft::LogLevel::kError;
  if (equal_ignoring_case(text, "WARN")) return raft::LogLevel::kWarn;
  if (equal_ignoring_case(text, "INFO")) return raft::LogLevel::kInfo;
  if (equal_ignoring_case(text, "DEBUG")) return raft::LogLevel::kDebug;
  return std::nullopt;
}

}  // namespace

CommandLine parse_command_line(const std::vector<std::string>& arguments,
                               const std::string& version_line, const Environment& environment) {
  CommandLine line;
  Options& options = line.options;
  Flags flags;
  declare_flags(flags, options);
  const Flags::Parsed parsed = flags.parse(arguments);
  switch (parsed.outcome) {
    case Flags::Outcome::kHelp:
      return exit_with(0, full_help(flags));
    case Flags::Outcome::kError:
      // Again at the end, because the flags fill more than a screen.
      return exit_with(2, fmt::format("{0}\n{1}\n{0}\n", parsed.error, full_help(flags)));
    case Flags::Outcome::kRefused:
      return fatal(parsed.error);
    case Flags::Outcome::kOk:
      break;
  }
  if (options.version) return exit_with(0, version_line + "\n");
  Mistakes& mistakes = line.mistakes;
  mistakes.add(apply_file(flags, settings_path(flags, options, environment)));
  mistakes.add(apply_environment(flags, environment));
  (void)flags.parse(arguments);  // again: arguments override the rest
  options.has_raft_snap = flags.was_given("raft-snap");
  options.has_raft_snap_wal_size = flags.was_given("raft-snap-wal-size");
  options.has_raft_snap_int = flags.was_given("raft-snap-int");
  note(mistakes, validate_reap_times(flags, options));
  validate_protection(flags, mistakes);
  note(mistakes, read_history_flags(flags, options));
  if (repeats_recipient(arguments)) {
    note(mistakes, "give -auto-backup-recipient once, with commas between the keys");
  }
  if (parsed.rest.size() > 1 && (mistakes.empty() || options.check)) {
    return exit_with(
        1, fmt::format("arguments after data directory ({}) are not accepted ([{}])\n",
                       parsed.rest[0], fmt::join(parsed.rest.begin() + 1, parsed.rest.end(), " ")));
  }
  if (!parsed.rest.empty()) options.data_directory = trimmed(parsed.rest[0]);
  if (options.http_adv_addr.empty()) options.http_adv_addr = options.http_addr;
  if (options.raft_adv_addr.empty()) options.raft_adv_addr = options.raft_addr;
  if (options.node_id.empty()) options.node_id = options.raft_adv_addr;
  validate(options, mistakes);
  mistakes.add(settle_data_directory(options));
  note(mistakes, settle_vacuum_into_dir(options));
  mistakes.add("-query-log", settle_query_log(flags, options));
  if (options.check) {
    // The check goes on after a mistake, and an error about this file would quote the private key.
    if (age::contains_identity(options.auto_backup_identity)) options.auto_backup_identity.clear();
    // The operator has then forgotten the node's flags, and "valid" would mislead.
    if (mistakes.empty() && options.data_directory.empty() && flags.settings().size() == 1) {
      note(mistakes, "there is nothing to check: add -check to the node's own command line");
    }
    line.is_check = true;
    return line;
  }
  if (!mistakes.empty()) return fatal(mistakes.texts().front());
  for (const char* name : {"write-queue-retry", "cdc-as", "node-max-request-size", "http-pprof"}) {
    if (!flags.was_given(name)) continue;
    line.notices.push_back(fmt::format("-{}: {}", name, flags.description(name)));
  }
  line.settings = describe_settings(flags);
  line.run = true;
  return line;
}

std::vector<std::string> Options::extensions() const { return parts_of(extensions_path); }

std::vector<std::string> Options::join() const { return parts_of(join_text); }

std::uint32_t Options::held(std::uint32_t level) const {
  const bool is_lower = cluster_level_max > 0 && cluster_level_max < level;
  return is_lower ? static_cast<std::uint32_t>(cluster_level_max) : level;
}

std::uint16_t Options::raft_port() const {
  const std::optional<std::uint64_t> port = to_number(raft_addr.substr(raft_addr.rfind(':') + 1));
  return static_cast<std::uint16_t>(port.value_or(0));  // validated before
}

std::vector<std::string> Options::warnings() const {
  std::vector<std::string> texts;
  if (const Status origins = http::check_origins(http_allow_origin); !origins.ok()) {
    texts.push_back("-http-allow-origin: " + origins.text() + ". Such entries are ignored");
  }
  if (!known_log_level(raft_log_level)) {
    texts.push_back("-raft-log-level " + raft_log_level +
                    " is none of ERROR, WARN, INFO and DEBUG, and counts as WARN");
  }
  if (!auth_jwt_key_file.empty() && auth.empty()) {
    texts.push_back(
        "with -auth-jwt-key-file and without -auth, this node only runs SQL: nobody may read "
        "/readyz or /status, make a backup, or join the cluster");
  }
  // rqlite accepts these, and a node that stays alone does not need a host.
  if (raft_adv_addr.starts_with(':')) {
    texts.push_back("other nodes cannot reach this one at " + raft_adv_addr +
                    ", which has no host: set -raft-adv-addr");
  }
  if (http_adv_addr.starts_with(':')) {
    texts.push_back("clients that other nodes redirect to this node cannot reach it at " +
                    http_adv_addr + ", which has no host: set -http-adv-addr");
  }
  return texts;
}

bool split_address(const std::string& address, std::string& host, std::string& port) {
  const std::size_t colon = address.rfind(':');
  if (colon == std::string::npos) return false;
  host = address.substr(0, colon);
  port = address.substr(colon + 1);
  if (host.size() >= 2 && host.front() == '[' && host.back() == ']') {
    host = host.substr(1, host.size() - 2);
  } else if (host.find_first_of(":[]") != std::string::npos) {
    return false;
  }
  return true;
}

raft::LogLevel log_level_of(const std::string& text) {
  return known_log_level(text).value_or(raft::LogLevel::kWarn);
}

}  // namespace rqlite::rqlited
