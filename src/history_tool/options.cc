#include "history_tool/options.h"

#include <algorithm>
#include <initializer_list>
#include <sstream>
#include <string_view>
#include <variant>

#include "common/age/keys.h"
#include "common/base/clock.h"
#include "common/base/flags.h"

namespace rqlite::history_tool {
namespace {

using Command = Options::Command;

constexpr std::uint64_t kLimitMax = 10'000;

// The flags that need parsing.
struct Texts {
  std::string at, before, since, until, from, table, user, extensions;
  std::uint64_t limit = 100;
  bool version = false;
};

void declare(Flags& flags, Options& options, Texts& texts) {
  flags.add("at", &texts.at,
            "restore: the state just after this write, or at this time. If not set, the latest");
  flags.add("before", &texts.before, "restore: the state just before this write or time");
  flags.add("backup-only", &options.is_backup_only,
            "restore: the backup without the writes after it");
  flags.add("extensions-path", &texts.extensions,
            "restore, verify: the cluster's SQLite extensions, as for rqlited");
  flags.add("inexact", &options.inexact,
            "Replay even with another SQLite, other extensions, other results, or a database file "
            "that was changed");
  flags.add("identity", &options.identity,
            "Path of the file with the private keys of encrypted backups");
  flags.add("cluster", &options.cluster, "Use only the archive of the cluster with this ID");
  flags.add("backups", &options.lists_backups, "list: the backups instead of the writes");
  flags.add("table", &texts.table, "list: only writes that can change this table");
  flags.add("user", &texts.user, "list: only writes of this user");
  flags.add("since", &texts.since, "list, verify: only writes or backups from this time on");
  flags.add("until", &texts.until, "list: only writes up to this time");
  flags.add("min-rows", &options.filter.min_rows,
            "list: only writes that changed at least so many rows");
  flags.add("all", &options.filter.shows_all,
            "list: also failed requests without effect, and the statements of undos");
  flags.add("from", &texts.from, "list: only this write and older ones");
  flags.add("limit", &texts.limit, "list: maximum number of writes");
  flags.add("version", &texts.version, "Show the version and exit");
}

Status allow_only(const Flags& flags, std::string_view command,
                  std::initializer_list<std::string_view> allowed) {
  for (const Flags::Setting& each : flags.settings()) {
    if (std::ranges::count(allowed, each.name) == 0) {
      return invalid("-" + each.name + " cannot be used with " + std::string(command));
    }
    if (each.value.empty() && each.name != "user")
      return invalid("-" + each.name + " needs a value");
  }
  return {};
}

Status read_command(const std::vector<std::string>& words, const Flags& flags, Options& options) {
  if (words.empty()) return invalid("the command is missing: list, restore or verify");
  const std::string& name = words[0];
  if (name != "list" && name != "restore" && name != "verify") {
    return invalid("unknown command \"" + name + "\": must be list, restore or verify");
  }
  const bool restores = name == "restore";
  if (words.size() != (restores ? 3U : 2U) || std::ranges::count(words, "") > 0) {
    return invalid(name + (restores ? " needs a source and a new file" : " needs one source"));
  }
  options.source = words[1];
  if (restores) {
    options.command = Command::kRestore;
    options.output = words[2];
    if (options.is_backup_only)
      return allow_only(flags, "-backup-only", {"backup-only", "at", "before", "identity"});
    return allow_only(flags, name,
                      {"at", "before", "identity", "cluster", "extensions-path", "inexact"});
  }
  if (name == "verify") {
    options.command = Command::kVerify;
    return allow_only(flags, name, {"since", "identity", "cluster", "extensions-path", "inexact"});
  }
  options.command = Command::kList;
  if (options.lists_backups) return allow_only(flags, "-backups", {"backups"});
  return allow_only(flags, name,
                    {"table", "user", "since", "until", "min-rows", "from", "limit", "all",
                     "identity", "cluster", "inexact"});
}

template <typename Value, typename Parse>
Status read_value(std::string_view flag, const std::string& text, const Parse& parse,
                  std::optional<Value>& to) {
  if (text.empty()) return {};
  const Result<Value> value = parse(text);
  if (!value.ok()) return value.error().with_context(flag);
  to = *value;
  return {};
}

Status read_values(const Texts& texts, const Flags& flags, Options& options) {
  if (!texts.at.empty() && !texts.before.empty()) return invalid("give either -at or -before");
  const WallTime now = system_clock().wall_now();
  const auto time = [now](std::string_view text) { return history::parse_time(text, now); };
  const auto target = [&](std::string_view text) {
    return history::parse_target(text, texts.at.empty(), now);
  };
  RETURN_IF_ERROR(read_value("-at", texts.at, target, options.target));
  RETURN_IF_ERROR(read_value("-before", texts.before, target, options.target));
  if (options.is_backup_only && options.target &&
      !std::holds_alternative<WallTime>(options.target->when)) {
    return invalid("-backup-only needs a time, not a write");
  }
  history::Filter& filter = options.filter;
  RETURN_IF_ERROR(read_value("-since", texts.since, time, filter.since));
  RETURN_IF_ERROR(read_value("-until", texts.until, time, filter.until));
  RETURN_IF_ERROR(read_value("-from", texts.from, history::parse_write, filter.from));
  if (flags.was_given("table")) filter.table = texts.table;
  if (flags.was_given("user")) filter.author = {texts.user};
  if (texts.limit == 0 || texts.limit > kLimitMax) {
    return invalid("-limit must be from 1 to " + std::to_string(kLimitMax));
  }
  filter.limit = texts.limit;
  std::istringstream paths(texts.extensions);
  for (std::string each; std::getline(paths, each, ',');) options.extensions.push_back(each);
  return {};
}

}  // namespace

Result<Options> parse_options(const std::vector<std::string>& arguments) {
  if (std::ranges::any_of(arguments, age::contains_identity)) {
    return invalid(
        "a private key must not be on the command line: give -identity the path of its file");
  }
  Options options;
  Texts texts;
  Flags flags;
  declare(flags, options, texts);
  // Flags may stand before, between and after the other arguments.
  std::vector<std::string> words;
  for (std::vector<std::string> left = arguments; !left.empty();) {
    const Flags::Parsed parsed = flags.parse(left);
    if (parsed.outcome == Flags::Outcome::kHelp) return options;
    if (parsed.outcome != Flags::Outcome::kOk) return invalid(parsed.error);
    if (parsed.rest.empty()) break;
    words.push_back(parsed.rest.front());
    left.assign(parsed.rest.begin() + 1, parsed.rest.end());
  }
  if (texts.version) {
    options.command = Command::kVersion;
    return options;
  }
  RETURN_IF_ERROR(read_command(words, flags, options));
  RETURN_IF_ERROR(read_values(texts, flags, options));
  return options;
}

std::string usage() {
  Options options;
  Texts texts;
  Flags flags;
  declare(flags, options, texts);
  return R"(Usage: rqlite-history list [flags] <source>
       rqlite-history restore [flags] <source> <new file>
       rqlite-history verify [flags] <source>

Reads the history of a cluster without a running node. The source is the JSON file of
-auto-backup or, except for verify, the data directory of a node that has stopped.

)" + flags.usage();
}

}  // namespace rqlite::history_tool
