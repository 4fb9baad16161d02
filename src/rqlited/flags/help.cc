#include "rqlited/flags/help.h"

#include <fmt/format.h>

#include <array>
#include <string_view>

#include "common/base/text.h"

namespace rqlite::rqlited {
namespace {

constexpr std::string_view kAbout = R"(
rqlited is a database server: SQLite, replicated by Raft, served over HTTP.

It accepts the API and flags of rqlite (https://www.rqlite.io), and adds more.

Usage: rqlited [flags] <data directory>
)";

constexpr std::string_view kFirstSteps = R"(
To start a node on localhost:4001, add a second one, and open the shell:
  rqlited data
  rqlited -http-addr localhost:4003 -raft-addr localhost:4004 \
          -join localhost:4002 data2
  rqlite
)";

struct FlagGroup {
  std::string_view title;
  std::string_view prefixes;  // of names, each followed by a blank
  std::string_view example;
};

// A flag belongs to the first group that has a prefix of its name, or else to the last group.
constexpr std::array kFlagGroups{
    FlagGroup{"Basics", "check config version database node-id http-ad raft-ad ",
              "-node-id 1 -http-addr 10.0.0.1:4001 -raft-addr 10.0.0.1:4002"},
    FlagGroup{"Joining and bootstrapping a cluster", "join bootstrap disco raft-non-voter ",
              "-bootstrap-expect 3 -join db1:4002,db2:4002,db3:4002"},
    FlagGroup{"Client access", "auth http- ",
              "-auth users.json -http-cert cert.pem -http-key key.pem"},
    FlagGroup{"Database",
              "fk time-zone db- history request- auto-vacuum auto-optimize extensions vacuum- "
              "write-timeout "
              "transaction- cdc- jobs ",
              "-fk -history 30d"},
    FlagGroup{"Backups", "auto-backup auto-restore ",
              "-auto-backup backup.json -auto-restore restore.json"},
    FlagGroup{"Queued writes", "write-queue- ",
              "-write-queue-batch-size 1000 -write-queue-timeout 100ms"},
    FlagGroup{"Communication between nodes", "node- cluster- compress- ",
              "-node-cert cert.pem -node-key key.pem -node-ca-cert ca.pem"},
    FlagGroup{"Raft", "raft- ", "-raft-heartbeat-timeout 3s -raft-election-timeout 3s"},
    FlagGroup{"Monitoring", "", "-slow-query 100ms -otlp-endpoint collector:4317"},
};

const FlagGroup& group_of_flag(std::string_view name) {
  for (const FlagGroup& group : kFlagGroups) {
    for (std::string_view rest = group.prefixes; !rest.empty();) {
      if (name.starts_with(take_until(rest, ' '))) return group;
    }
  }
  return kFlagGroups.back();
}

}  // namespace

std::string short_help() {
  return fmt::format("{}{}\nrqlited -h lists all flags.\n", kAbout, kFirstSteps);
}

std::string full_help(const Flags& flags) {
  std::string text(kAbout);
  for (const FlagGroup& group : kFlagGroups) {
    text += fmt::format("\n{}:\n  Example: {}\n\n", group.title, group.example);
    text += flags.usage([&](std::string_view name) { return &group_of_flag(name) == &group; });
  }
  // At the end, which stays on the screen.
  return text.append(kFirstSteps);
}

}  // namespace rqlite::rqlited
