#include "tools/bench/options.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace rqlite::bench {
namespace {

using namespace std::chrono_literals;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr const char* kUsageStart =
    "\nrqbench sends a statement to a node repeatedly, and measures how fast the node responds.\n"
    "\nUsage: rqbench [arguments] <SQL statement>\n  -a string\n";

// The options of a valid command line that ends with the statement "s".
Options options_of(std::vector<std::string> arguments) {
  arguments.emplace_back("s");
  const CommandLine line = parse_command_line(arguments);
  EXPECT_TRUE(line.run) << line.output;
  return line.options;
}

// The reason why the flags are refused.
std::string refusal(std::vector<std::string> arguments) {
  arguments.emplace_back("s");
  const CommandLine line = parse_command_line(arguments);
  EXPECT_FALSE(line.run);
  EXPECT_EQ(line.exit_code, 1);
  return line.output;
}

TEST(OptionsTest, HaveDefaults) {
  const Options options = options_of({});
  EXPECT_EQ(options.address, "localhost:4001");
  EXPECT_EQ(options.path, "/db/execute");
  EXPECT_EQ(options.statement, "s");
  EXPECT_EQ(options.copies, 1);
  EXPECT_EQ(options.requests, 100);
  EXPECT_EQ(options.connections, 1);
  EXPECT_EQ(options.progress_interval, 0);
  EXPECT_FALSE(options.is_queued || options.is_transaction || options.json);
}

TEST(OptionsTest, ArgumentsAfterTheStatementAreIgnored) {
  const CommandLine line = parse_command_line({"-n", "3", "INSERT", "-n", "x"});
  EXPECT_TRUE(line.run);
  EXPECT_EQ(line.options.requests, 3);
  EXPECT_EQ(line.options.statement, "INSERT");
}

TEST(OptionsTest, HelpSucceedsAndNoStatementDoesNot) {
  const CommandLine help = parse_command_line({"-h"});
  EXPECT_FALSE(help.run);
  EXPECT_EQ(help.exit_code, 0);
  EXPECT_THAT(help.output, StartsWith(kUsageStart));
  EXPECT_THAT(help.output, HasSubstr("\n  -q\tUse queued writes\n"));
  EXPECT_THAT(help.output, HasSubstr("\n  -n int\n    \tNumber of requests (default 100)\n"));
  const CommandLine none = parse_command_line({"-q"});
  EXPECT_FALSE(none.run);
  EXPECT_EQ(none.exit_code, 1);
  EXPECT_EQ(none.output, help.output);
}

TEST(OptionsTest, BadSyntaxIsFollowedByTheUsage) {
  const CommandLine line = parse_command_line({"-n", "many", "s"});
  EXPECT_FALSE(line.run);
  EXPECT_EQ(line.exit_code, 2);
  EXPECT_THAT(line.output, StartsWith("invalid value \"many\" for flag -n: parse error\n" +
                                      std::string(kUsageStart)));
}

TEST(OptionsTest, UnknownTransportIsReportedAndIgnored) {
  const CommandLine line = parse_command_line({"-t", "quic", "s"});
  EXPECT_TRUE(line.run);
  EXPECT_EQ(line.output, "not a valid transport: quic\n");
}

TEST(OptionsTest, LatenciesAreShownOnRequestAndWithFlagsThatOldScriptsDoNotHave) {
  EXPECT_FALSE(options_of({"-n", "10", "-q"}).shows_latencies);
  EXPECT_TRUE(options_of({"-latency"}).shows_latencies);
  EXPECT_TRUE(options_of({"-c", "1"}).shows_latencies);
  EXPECT_TRUE(options_of({"-d", "1s"}).shows_latencies);
}

TEST(OptionsTest, InvalidValuesAreRefused) {
  EXPECT_EQ(refusal({"-b", "0"}), "fatal: -b must be greater than 0\n");
  EXPECT_EQ(refusal({"-b", "0x7fffffffffffffff"}), "fatal: -b makes requests of more than 1 GiB\n");
  EXPECT_EQ(refusal({"-c", "0"}), "fatal: -c must be greater than 0\n");
  EXPECT_EQ(refusal({"-c", "10001"}), "fatal: -c must not be greater than 10000\n");
  EXPECT_EQ(refusal({"-d", "0"}), "fatal: -d must be greater than 0\n");
  EXPECT_EQ(refusal({"-d", "-1s"}), "fatal: -d must be greater than 0\n");
  EXPECT_EQ(refusal({"-d", "1s", "-n", "1"}), "fatal: either -n or -d can be set, not both\n");
  EXPECT_EQ(refusal({"-m", "-1"}), "fatal: -m must not be negative\n");
  EXPECT_EQ(refusal({"-m", "1", "-json"}), "fatal: -m cannot be used with -json\n");
  EXPECT_EQ(refusal({"-n", "-1"}), "fatal: -n must not be negative\n");
  EXPECT_EQ(refusal({"-p", "db/execute"}), "fatal: -p must begin with a slash\n");
  EXPECT_EQ(refusal({"-threads", "0"}), "fatal: -threads must be greater than 0\n");
  EXPECT_EQ(refusal({"-threads", "2"}), "fatal: -threads must not be greater than -c\n");
  EXPECT_THAT(refusal({"-c", "1000", "-threads", "257"}), EndsWith("greater than 256\n"));
}

}  // namespace
}  // namespace rqlite::bench
