#include "rqlited/flags/options.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>
#include <vector>

namespace rqlite::rqlited {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

CommandLine parse(const std::vector<std::string>& arguments) {
  return parse_command_line(arguments, "rqlited 10 linux");
}

// The options of a valid command line.
Options options(const std::vector<std::string>& arguments) {
  const CommandLine line = parse(arguments);
  EXPECT_TRUE(line.run) << line.output;
  return line.options;
}

// "exit code: first line of the output"; "run" if the server would run.
std::string outcome(const std::vector<std::string>& arguments) {
  const CommandLine line = parse(arguments);
  if (line.run) return "run";
  return std::to_string(line.exit_code) + ": " + line.output.substr(0, line.output.find('\n'));
}

TEST(OptionsTest, HistoryTakesDaysAndKnowsWhetherItWasGiven) {
  EXPECT_EQ(options({"d"}).history, std::nullopt);
  EXPECT_EQ(options({"-history", "0", "d"}).history, 0h);
  for (const char* text : {"36h", "1.5d", "1d12h", "1d11h60m"}) {
    EXPECT_EQ(options({"-history", text, "d"}).history, 36h) << text;
  }
  for (const char* text :
       {"", "7", "d", "-1d", "1d-1h", "1h2d", "1d1d", "1d2", "36501d", "999999d"}) {
    EXPECT_THAT(outcome({"-history", text, "d"}), HasSubstr("-history must be")) << text;
  }
  EXPECT_THAT(outcome({"-history-size", "20", "d"}), HasSubstr("at least 1048576"));
}

TEST(OptionsTest, HaveTheDefaultsThatUsersKnow) {
  const Options defaults = options({"/data"});
  EXPECT_EQ(defaults.http_addr, "localhost:4001");
  EXPECT_EQ(defaults.http_adv_addr, "localhost:4001");
  EXPECT_EQ(defaults.raft_addr, "localhost:4002");
  EXPECT_EQ(defaults.raft_adv_addr, "localhost:4002");
  EXPECT_EQ(defaults.node_id, "localhost:4002");
  EXPECT_FALSE(defaults.foreign_keys);
  EXPECT_EQ(defaults.read_connections_max, 256);
  EXPECT_TRUE(defaults.extensions().empty());
  EXPECT_EQ(defaults.auto_vacuum_int, 0s);
  EXPECT_EQ(defaults.auto_optimize_int, 24h);
  EXPECT_EQ(defaults.queue_capacity, 1024);
  EXPECT_EQ(defaults.queue_batch_size, 128);
  EXPECT_EQ(defaults.queue_timeout, 50ms);
  EXPECT_FALSE(defaults.queue_tx);
  EXPECT_EQ(defaults.queue_bytes_max, 64u << 20);
  EXPECT_EQ(defaults.queue_drain_timeout, 10s);
  EXPECT_EQ(defaults.raft_snap, 8192u);
  EXPECT_EQ(defaults.raft_snap_wal_size, 4u << 20);
  EXPECT_EQ(defaults.raft_snap_int, 10s);
  EXPECT_EQ(defaults.raft_heartbeat_timeout, 1s);
  EXPECT_EQ(defaults.data_directory, "/data");
}

TEST(OptionsTest, AdvertisedAddressesAndTheNodeIdFollowTheBoundOnes) {
  const Options bound = options({"-http-addr=:5001", "-raft-addr", "h:5002", "/data"});
  EXPECT_EQ(bound.http_adv_addr, ":5001");
  EXPECT_EQ(bound.raft_adv_addr, "h:5002");
  EXPECT_EQ(bound.node_id, "h:5002");
  const Options advertised =
      options({"-raft-addr=0.0.0.0:5002", "-raft-adv-addr=h:5002", "-node-id=one", "/data"});
  EXPECT_EQ(advertised.raft_adv_addr, "h:5002");
  EXPECT_EQ(advertised.node_id, "one");
}

TEST(OptionsTest, TheHeartbeatTimeoutHasAnOldName) {
  EXPECT_EQ(
      options({"-raft-timeout=2s", "-raft-election-timeout=2s", "/data"}).raft_heartbeat_timeout,
      2s);
  EXPECT_EQ(outcome({"-raft-timeout=x", "/data"}),
            "2: invalid value \"x\" for flag -raft-timeout: parse error");
  EXPECT_THAT(parse({"-h"}).output, ::testing::Not(HasSubstr("-raft-timeout")));
}

TEST(OptionsTest, TlsTakesACertificateAndItsKey) {
  const Options tls = options({"-http-cert=c", "-http-key", "k", "-http-ca-cert=a",
                               "-http-verify-client", "-http-verify-common-name=fiona", "/data"});
  EXPECT_EQ(tls.http_cert, "c");
  EXPECT_EQ(tls.http_key, "k");
  EXPECT_EQ(tls.http_ca_cert, "a");
  EXPECT_TRUE(tls.http_verify_client);
  EXPECT_EQ(tls.http_verify_common_name, "fiona");
}

TEST(OptionsTest, ClientVerificationNeedsCertificate) {
  const std::string http =
      "1: fatal: -http-ca-cert and -http-verify-client require -http-cert and -http-key";
  EXPECT_EQ(outcome({"-http-verify-client", "-http-verify-common-name=fiona", "/data"}), http);
  EXPECT_EQ(outcome({"-http-ca-cert=a", "/data"}), http);
  const std::string node =
      "1: fatal: -node-ca-cert and -node-verify-client require -node-cert and -node-key";
  EXPECT_EQ(outcome({"-node-verify-client", "/data"}), node);
  EXPECT_EQ(outcome({"-node-ca-cert=a", "/data"}), node);
}

TEST(OptionsTest, FlagsThatProtectOnlyTogetherMustComeTogether) {
  const auto with_tls = [](const std::string& flag) {
    return outcome({"-http-cert=c", "-http-key=k", "-node-cert=c", "-node-key=k", flag, "/data"});
  };
  EXPECT_THAT(with_tls("-http-ca-cert=a"), HasSubstr("requires -http-verify-client"));
  EXPECT_THAT(with_tls("-http-verify-client"), HasSubstr("requires -http-ca-cert"));
  EXPECT_THAT(with_tls("-node-verify-client"), HasSubstr("requires -node-ca-cert"));
  EXPECT_EQ(with_tls("-node-ca-cert=a"), "run");  // it verifies the nodes that this one calls
  EXPECT_THAT(outcome({"-node-verify-server-name=a", "/d"}), HasSubstr("requires -node-cert"));
  EXPECT_THAT(outcome({"-join-as=ann", "/d"}), HasSubstr("-join-as requires -auth"));
}

TEST(OptionsTest, AnEmptyValueDoesNotSwitchProtectionOff) {
  for (const std::string flag :
       {"-auth", "-http-ca-cert", "-http-cert", "-http-key", "-http-verify-common-name",
        "-node-ca-cert", "-node-cert", "-node-key", "-node-verify-common-name"}) {
    EXPECT_EQ(outcome({flag, "", "/data"}),
              "1: fatal: " + flag +
                  " must not be empty: leave it out to run this node without that protection");
  }
  EXPECT_EQ(outcome({"-auth=", "-auth=users.json", "/data"}), "run");
  EXPECT_EQ(outcome({"-http-allow-origin=", "-join=", "/data"}), "run");
}

TEST(OptionsTest, ClientsCannotWriteFilesIntoTheDataDirectory) {
  EXPECT_EQ(options({"/none/data"}).vacuum_into_dir, "");
  EXPECT_EQ(options({"-vacuum-into-dir=/none/x/../copies/", "/none/data"}).vacuum_into_dir,
            "/none/copies");
  EXPECT_EQ(options({"-vacuum-into-dir=/none/database", "/none/data"}).vacuum_into_dir,
            "/none/database");
  for (const std::string folder : {"/none/data", "/none/data/raft", "/none/x/../data/"}) {
    EXPECT_EQ(outcome({"-vacuum-into-dir", folder, "/none/data"}),
              "1: fatal: -vacuum-into-dir must not be in the data directory");
  }
  EXPECT_EQ(outcome({"-vacuum-into-dir=copies", "/none/data"}),
            "1: fatal: -vacuum-into-dir must be an absolute path");
}

TEST(OptionsTest, TheDataDirectoryIsTrimmedAndMadeAbsolute) {
  EXPECT_EQ(options({" /data/node \t"}).data_directory, "/data/node");
  EXPECT_EQ(options({"data"}).data_directory, (std::filesystem::current_path() / "data").string());
  EXPECT_EQ(options({"/data/x/../y/"}).data_directory, "/data/y");
  EXPECT_EQ(options({"/"}).data_directory, "/");
}

TEST(OptionsTest, ExtensionPathsAreSeparatedByCommasAlone) {
  EXPECT_EQ(options({"-extensions-path=/", "/data"}).extensions(), std::vector<std::string>{"/"});
  EXPECT_EQ(options({"-extensions-path", "/,/dev/null,.", "/data"}).extensions(),
            (std::vector<std::string>{"/", "/dev/null", "."}));
  EXPECT_EQ(outcome({"-extensions-path=/, /", "/data"}),
            "1: fatal: extension path does not exist:  /");
  EXPECT_EQ(outcome({"-extensions-path=,", "/data"}), "1: fatal: extension path does not exist:");
}

TEST(OptionsTest, HelpGoesBeforeEverythingButFlagsBeforeIt) {
  const CommandLine help = parse({"-h"});
  EXPECT_EQ(help.exit_code, 0);
  EXPECT_TRUE(help.output.starts_with("\nrqlited is "));
  EXPECT_NE(help.output.find("\nUsage: rqlited [flags] <data directory>\n"), std::string::npos);
  EXPECT_NE(help.output.find("  -write-queue-timeout duration\n    \t"), std::string::npos);
  EXPECT_NE(help.output.find(" (default 50ms)\n"), std::string::npos);
  EXPECT_EQ(outcome({"-foo", "-h"}), "2: flag provided but not defined: -foo");
}

TEST(OptionsTest, VersionIsOneLineAndNeedsNothingElse) {
  const CommandLine version = parse({"-version", "-http-addr=bad"});
  EXPECT_FALSE(version.run);
  EXPECT_EQ(version.exit_code, 0);
  EXPECT_EQ(version.output, "rqlited 10 linux\n");
  EXPECT_EQ(outcome({"-version", "a", "b"}), "0: rqlited 10 linux");
}

TEST(OptionsTest, BadFlagsShowTheUsageToo) {
  EXPECT_EQ(outcome({"-write-queue-capacity=x"}),
            "2: invalid value \"x\" for flag -write-queue-capacity: parse error");
  EXPECT_EQ(outcome({"-fk=maybe", "/data"}),
            "2: invalid boolean value \"maybe\" for -fk: parse error");
  EXPECT_EQ(outcome({"-node-id"}), "2: flag needs an argument: -node-id");
  EXPECT_EQ(outcome({"---x"}), "2: bad flag syntax: ---x");
  EXPECT_NE(parse({"---x"}).output.find("Usage: rqlited"), std::string::npos);
}

TEST(OptionsTest, FoundingWithOthersHasItsDefaults) {
  const Options defaults = options({"/data"});
  EXPECT_EQ(defaults.bootstrap_expect, 0);
  EXPECT_EQ(defaults.bootstrap_expect_timeout, 2min);
  EXPECT_EQ(defaults.disco_key, "rqlite");
  EXPECT_FALSE(defaults.disco());
  EXPECT_TRUE(defaults.is_alone());
  EXPECT_TRUE(options({"-bootstrap-expect=1", "/data"}).is_alone());  // no other node to found with
  EXPECT_FALSE(options({"-bootstrap-expect=3", "-join=a:1", "/data"}).is_alone());
  EXPECT_FALSE(options({"-raft-non-voter", "/data"}).is_alone());
}

TEST(OptionsTest, BootstrapExpectWithoutJoinIsRefused) {
  EXPECT_THAT(outcome({"-bootstrap-expect=3", "-join=", "/d"}),
              HasSubstr("1: fatal: -bootstrap-expect requires -join or -disco-mode"));
  EXPECT_THAT(options({"-bootstrap-expect=3", "-join=a:1", "/d"}).warnings(), IsEmpty());
  EXPECT_THAT(options({"-bootstrap-expect=3", "-disco-mode=dns", "/d"}).warnings(), IsEmpty());
}

TEST(OptionsTest, BootstrappingNodeCanListItself) {
  EXPECT_EQ(outcome({"-join", "localhost:4002", "/data"}),
            "1: fatal: node cannot join with itself unless bootstrapping");
  EXPECT_EQ(outcome({"-join", "localhost:4002,a:1", "-bootstrap-expect=2", "/data"}), "run");
}

TEST(OptionsTest, OnlyVotersFoundClusters) {
  EXPECT_EQ(outcome({"-join=a:1", "-bootstrap-expect=2", "-raft-non-voter", "/data"}),
            "1: fatal: bootstrapping only applicable to voting nodes");
}

TEST(OptionsTest, DiscoveryAndWhatGoesWithIt) {
  const auto wrong = [](const char* text) { return std::string("1: fatal: ") + text; };
  EXPECT_EQ(outcome({"-disco-mode", "dns", "-join=a:1", "/data"}),
            wrong("disco mode cannot be used when also explicitly joining a cluster"));
  EXPECT_EQ(outcome({"-disco-mode", "zookeeper", "/data"}),
            wrong("disco mode must be one of consul-kv, etcd-kv, dns, or dns-srv"));
  for (const std::string mode : {"dns", "dns-srv"}) {
    EXPECT_EQ(outcome({"-disco-mode", mode, "/data"}),
              wrong("bootstrap-expect value required when using ") + mode + " with a voting node");
    EXPECT_EQ(outcome({"-disco-mode", mode, "-raft-non-voter", "/data"}), "run");
    EXPECT_EQ(outcome({"-disco-mode", mode, "-bootstrap-expect", "3", "/data"}), "run");
  }
  for (const std::string mode : {"consul-kv", "etcd-kv"}) {
    EXPECT_EQ(outcome({"-disco-mode", mode, "-bootstrap-expect", "3", "/data"}),
              wrong("bootstrapping not applicable when using ") + mode);
    EXPECT_EQ(outcome({"-disco-mode", mode, "/data"}), "run");
    EXPECT_EQ(outcome({"-disco-mode", mode, "-disco-key", "", "/data"}),
              wrong("-disco-key must not be empty"));
  }
}

TEST(OptionsTest, NumbersAndTimesOfFoundingMakeSense) {
  EXPECT_EQ(outcome({"-bootstrap-expect=-1", "/data"}),
            "1: fatal: -bootstrap-expect must not be negative");
  EXPECT_EQ(outcome({"-bootstrap-expect=257", "/data"}),
            "1: fatal: -bootstrap-expect must not be more than 256");
  EXPECT_EQ(outcome({"-bootstrap-expect-timeout=0s", "/data"}),
            "1: fatal: -bootstrap-expect-timeout must be greater than 0");
}

TEST(OptionsTest, AnAllowedOriginIsOneLine) {
  EXPECT_EQ(options({"-http-allow-origin", "https://a.example.com", "/data"}).http_allow_origin,
            "https://a.example.com");
  EXPECT_EQ(outcome({"-http-allow-origin", "a\r\nX-Evil: 1", "/data"}),
            "1: fatal: -http-allow-origin must not hold control characters");
}

TEST(OptionsTest, AnAdvertisedAddressIsOneLine) {
  EXPECT_EQ(outcome({"-http-adv-addr", "a\r\nX-Evil: b:1", "/data"}),
            "1: fatal: HTTP advertised HTTP address not valid");
}

TEST(OptionsTest, MetricsForACollectorHaveTheirDefaults) {
  EXPECT_EQ(options({"/data"}).otlp_endpoint, "");
  const Options exports = options({"-otlp-endpoint=collector:4317", "/data"});
  EXPECT_EQ(exports.otlp_metrics_interval, 30s);
  EXPECT_FALSE(exports.otlp_insecure);
  EXPECT_EQ(options({"-otlp-endpoint=:1", "-otlp-interval=5s", "/data"}).otlp_metrics_interval, 5s);
}

// The first error counts, in this order.
TEST(OptionsTest, MetricsForACollectorNeedItsAddress) {
  const auto refused = [](std::vector<std::string> arguments) {
    arguments.emplace_back("/data");
    return outcome(arguments);
  };
  EXPECT_EQ(refused({"-otlp-cert=c"}),
            "1: fatal: either both -otlp-cert and -otlp-key must be set, or neither");
  for (const char* flag : {"-otlp-insecure", "-otlp-no-verify", "-otlp-ca-cert=c",
                           "-otlp-metrics-interval=0s", "-otlp-interval=1s"}) {
    EXPECT_EQ(refused({flag}), "1: fatal: OTLP options require -otlp-endpoint") << flag;
  }
  EXPECT_EQ(refused({"-otlp-endpoint=https://a:1"}),
            "1: fatal: -otlp-endpoint must not include a protocol scheme");
  for (const char* address : {"a", "a:", "a:b", "a:65536", "a/b:1", "b@a:1", "a b:1", "a:1/b"}) {
    EXPECT_EQ(refused({"-otlp-endpoint", address}),
              "1: fatal: -otlp-endpoint is not a valid address")
        << address;
  }
  EXPECT_EQ(
      refused({"-otlp-endpoint=[::1]:1", "-otlp-interval=0s", "-otlp-insecure", "-otlp-no-verify"}),
      "1: fatal: -otlp-metrics-interval must be greater than zero");
  EXPECT_EQ(refused({"-otlp-endpoint=a:1", "-otlp-insecure", "-otlp-no-verify"}),
            "1: fatal: -otlp-insecure cannot be used with other OTLP TLS options");
  EXPECT_EQ(refused({"-otlp-endpoint=a_b.c-d:1", "-otlp-cert=c", "-otlp-key=k"}), "run");
}

// A script written for rqlite finds that each flag works or is refused by name.
TEST(OptionsTest, KnowAllFlagsOfRqlite) {
  const std::vector<std::string> names = {
      "auth",
      "auto-backup",
      "auto-optimize-int",
      "auto-restore",
      "auto-vacuum-int",
      "bootstrap-expect",
      "bootstrap-expect-timeout",
      "cdc-config",
      "cluster-connect-timeout",
      "compress-snap-transport",
      "cpu-profile",
      "db-max-ro-conns",
      "disco-config",
      "disco-key",
      "disco-mode",
      "extensions-path",
      "fk",
      "http-addr",
      "http-adv-addr",
      "http-allow-origin",
      "http-ca-cert",
      "http-cert",
      "http-key",
      "http-verify-client",
      "http-verify-common-name",
      "join",
      "join-as",
      "join-attempts",
      "join-interval",
      "mem-profile",
      "node-ca-cert",
      "node-cert",
      "node-id",
      "node-key",
      "node-no-verify",
      "node-verify-client",
      "node-verify-common-name",
      "node-verify-server-name",
      "raft-addr",
      "raft-adv-addr",
      "raft-apply-timeout",
      "raft-cluster-remove-shutdown",
      "raft-commit-timeout",
      "raft-election-timeout",
      "raft-heartbeat-timeout",
      "raft-leader-lease-timeout",
      "raft-log-level",
      "raft-non-voter",
      "raft-reap-node-timeout",
      "raft-reap-read-only-node-timeout",
      "raft-remove-shutdown",
      "raft-shutdown-stepdown",
      "raft-snap",
      "raft-snap-int",
      "raft-snap-wal-size",
      "trace-profile",
      "version",
      "write-queue-batch-size",
      "write-queue-capacity",
      "write-queue-timeout",
      "write-queue-tx",
  };
  EXPECT_EQ(names.size(), 61u);
  const std::string usage = parse({"-h"}).output;
  for (const std::string& name : names) {
    if (usage.find("\n  -" + name + "\n") != std::string::npos) continue;
    if (usage.find("\n  -" + name + " ") != std::string::npos) continue;
    EXPECT_EQ(outcome({"-" + name, "/d"}), "1: fatal: -" + name + " is not built yet");
  }
}

TEST(OptionsTest, FlagsThatNoVersionHasAnyMoreAreRefusedWithTheReason) {
  EXPECT_EQ(outcome({"-on-disk-path=/x", "/d"}),
            "1: fatal: -on-disk-path is not supported: the database is the file db.sqlite in the "
            "data directory");
}

TEST(OptionsTest, NothingMayFollowTheDataDirectory) {
  EXPECT_EQ(outcome({"d", "extra", "-fk"}),
            "1: arguments after data directory (d) are not accepted ([extra -fk])");
  EXPECT_EQ(outcome({"-fk", "false", "DIR"}),
            "1: arguments after data directory (false) are not accepted ([DIR])");
}

TEST(OptionsTest, TimesAfterWhichNodesAreRemovedAreMoreThanZeroIfTheyAreGivenAtAll) {
  const auto wrong = [](const std::string& flag) {
    return "1: fatal: " + flag + " must be greater than 0";
  };
  for (const std::string flag : {"-raft-reap-node-timeout", "-raft-reap-read-only-node-timeout"}) {
    EXPECT_EQ(outcome({flag, "0", "/d"}), wrong(flag));
    EXPECT_EQ(outcome({flag, "-1s", "/d"}), wrong(flag));
    EXPECT_EQ(outcome({flag, "1ns", "/d"}), "run");
    // This error comes before all others, except for flags that cannot be parsed.
    EXPECT_EQ(outcome({flag, "0s", "d", "extra"}), wrong(flag));
    EXPECT_EQ(outcome({flag, "0s"}), wrong(flag));
    EXPECT_EQ(outcome({flag, "0s", "-version"}), "0: rqlited 10 linux");
  }
  EXPECT_EQ(outcome({"-raft-reap-read-only-node-timeout=0", "-raft-reap-node-timeout=0", "/d"}),
            wrong("-raft-reap-node-timeout"));
  EXPECT_EQ(options({"/d"}).raft_reap_node_timeout, 0s);
}

// Each line also has the errors of all later lines, so this tests the order, too.
TEST(OptionsTest, TheFirstProblemIsReportedInTheOrderThatUsersKnow) {
  const std::pair<std::vector<std::string>, const char*> lines[] = {
      {{" "}, "data directory path is required"},
      {{"-http-cert=c", "-http-verify-common-name=x", "/d"},
       "either both -http-cert and -http-key must be set, or neither"},
      {{"-http-key=k", "/d"}, "either both -http-cert and -http-key must be set, or neither"},
      {{"-http-verify-common-name=x", "-raft-addr=httpx", "-http-addr=httpx", "/d"},
       "-http-verify-common-name requires -http-verify-client"},
      {{"-extensions-path=/none", "-raft-addr=httpx", "-http-addr=httpx", "/d"},
       "extension path does not exist: /none"},
      {{"-raft-addr=httpx", "-http-addr=httpx", "/d"}, "HTTP and Raft addresses must differ"},
      {{"-http-addr=HTTP://h:1", "-raft-addr=x", "/d"},
       "HTTP options should not include protocol (http:// or https://)"},
      {{"-http-adv-addr=httpbox:1", "-http-addr=x", "/d"},
       "HTTP options should not include protocol (http:// or https://)"},
      {{"-http-addr=x", "-http-adv-addr=y", "/d"}, "HTTP bind address not valid"},
      {{"-http-addr=a:b:1", "/d"}, "HTTP bind address not valid"},
      {{"-http-adv-addr=y", "-raft-addr=x", "/d"}, "HTTP advertised HTTP address not valid"},
      {{"-http-addr=0.0.0.0:4001", "-raft-addr=x", "/d"},
       "advertised HTTP address is not routable (0.0.0.0), specify it via -http-addr or "
       "-http-adv-addr"},
      {{"-http-adv-addr=[::]:4001", "-raft-addr=x", "/d"},
       "advertised HTTP address is not routable (::), specify it via -http-addr or "
       "-http-adv-addr"},
      {{"-raft-addr=x", "-raft-adv-addr=y", "/d"}, "raft bind address not valid"},
      {{"-raft-addr=h:x", "-raft-adv-addr=y", "/d"}, "raft bind port not valid"},
      {{"-raft-addr=h:", "/d"}, "raft bind port not valid"},
      {{"-http-addr=h:99999", "/d"}, "HTTP bind port not valid"},
      {{"-http-adv-addr=h:65536", "/d"}, "HTTP advertised port is not valid"},
      {{"-raft-adv-addr=y", "/d"}, "raft advertised address not valid"},
      {{"-raft-addr=0.0.0.0:4002", "/d"},
       "advertised Raft address is not routable (0.0.0.0), specify it via -raft-addr or "
       "-raft-adv-addr"},
      {{"-raft-adv-addr=0.0.0.0:x", "/d"},
       "advertised Raft address is not routable (0.0.0.0), specify it via -raft-addr or "
       "-raft-adv-addr"},
      {{"-raft-adv-addr=h:x", "/d"}, "raft advertised port is not valid"},
      {{"-http-adv-addr=h:1", "-raft-adv-addr=h:1", "/d"},
       "advertised HTTP and Raft addresses must differ"},
      {{"-write-queue-capacity=0", "-write-queue-batch-size=0", "/d"},
       "-write-queue-capacity must be greater than 0"},
      {{"-write-queue-batch-size=-1", "/d"}, "-write-queue-batch-size must be greater than 0"},
      {{"-write-queue-max-bytes=0", "/d"}, "-write-queue-max-bytes must be greater than 0"},
      {{"-write-queue-timeout=-1s", "/d"}, "-write-queue-timeout must not be negative"},
      {{"-write-queue-drain-timeout=-1s", "/d"}, "-write-queue-drain-timeout must not be negative"},
      {{"-write-queue-sync-interval=0", "/d"}, "-write-queue-sync-interval must be positive"},
      {{"-write-queue-sync-interval=-1s", "/d"}, "-write-queue-sync-interval must be positive"},
      {{"-auto-vacuum-int=-1s", "-auto-optimize-int=-1s", "/d"},
       "-auto-vacuum-int must not be negative"},
      {{"-auto-optimize-int=-1s", "/d"}, "-auto-optimize-int must not be negative"},
      {{"-db-max-ro-conns=-1", "/d"}, "-db-max-ro-conns must not be negative"},
  };
  for (const auto& [arguments, message] : lines) {
    EXPECT_EQ(outcome(arguments), std::string("1: fatal: ") + message);
  }
}

TEST(OptionsTest, AddressesThatAreFine) {
  for (const char* address :
       {":1", "h:1", "127.0.0.1:1", "[::1]:1", "example.com:65535", "h:http"}) {
    EXPECT_EQ(outcome({std::string("-http-addr=") + address, "/d"}), "run") << address;
  }
}

// As in rqlite. A bind address needs no host, but an advertised one should have it.
TEST(OptionsTest, AnAdvertisedAddressWithoutAHostIsTakenWithAWarning) {
  EXPECT_THAT(options({"/d"}).warnings(), IsEmpty());
  EXPECT_THAT(
      options({"-raft-addr=:4002", "-http-addr=:4001", "/d"}).warnings(),
      ElementsAre(
          "other nodes cannot reach this one at :4002, which has no host: set "
          "-raft-adv-addr",
          "clients that other nodes redirect to this node cannot reach it at :4001, which has "
          "no host: set -http-adv-addr"));
  EXPECT_THAT(options({"-raft-addr=:4002", "-raft-adv-addr=h:4002", "-http-addr=:4001",
                       "-http-adv-addr=h:4001", "/d"})
                  .warnings(),
              IsEmpty());
  EXPECT_THAT(options({"-raft-adv-addr=:4002", "/d"}).warnings(), SizeIs(1));
}

TEST(OptionsTest, IgnoredFlagsAreWarnedAbout) {
  EXPECT_THAT(
      options({"-raft-log-level=loud", "/d"}).warnings(),
      ElementsAre(
          "-raft-log-level loud is none of ERROR, WARN, INFO and DEBUG, and counts as WARN"));
  EXPECT_THAT(options({"-raft-log-level=Warn", "/d"}).warnings(), IsEmpty());
}

TEST(OptionsTest, TheRaftPortNeedsNoHostBeforeIt) {
  EXPECT_EQ(options({"/d"}).raft_port(), 4002);
  EXPECT_EQ(options({"-raft-addr=:5002", "/d"}).raft_port(), 5002);
  EXPECT_EQ(options({"-raft-addr=[::1]:6002", "/d"}).raft_port(), 6002);
}

TEST(LogLevelTest, IsReadInAnyCaseAndToleratesTheUnknown) {
  EXPECT_EQ(log_level_of("error"), raft::LogLevel::kError);
  EXPECT_EQ(log_level_of("Info"), raft::LogLevel::kInfo);
  EXPECT_EQ(log_level_of("DEBUG"), raft::LogLevel::kDebug);
  EXPECT_EQ(log_level_of("WARN"), raft::LogLevel::kWarn);
  EXPECT_EQ(log_level_of("loud"), raft::LogLevel::kWarn);
}

}  // namespace
}  // namespace rqlite::rqlited
