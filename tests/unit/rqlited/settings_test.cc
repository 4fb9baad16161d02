#include "rqlited/flags/settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "rqlited/flags/options.h"

namespace rqlite::rqlited {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

// Runs command lines with a settings file.
class SettingsTest : public ::testing::Test {
 protected:
  SettingsTest()
      : path_(std::filesystem::temp_directory_path() /
              ("settings-" + std::to_string(getpid()) + ".conf")) {}
  ~SettingsTest() override { std::remove(path_.c_str()); }

  CommandLine parse(const std::string& file, const Environment& environment,
                    std::vector<std::string> flags = {}) {
    std::ofstream(path_) << file;
    flags.insert(flags.begin(), "-config=" + path_);
    flags.emplace_back("/data");
    return parse_command_line(flags, "", environment);
  }
  // The resulting node id.
  std::string node_id(const std::string& file, const Environment& environment,
                      std::vector<std::string> flags = {}) {
    return parse(file, environment, std::move(flags)).options.node_id;
  }
  // The error; "run" if there is none.
  std::string outcome(const std::string& file, const Environment& environment = {}) {
    const CommandLine line = parse(file, environment);
    EXPECT_EQ(line.run ? 0 : 1, line.exit_code);
    return line.run ? "run" : line.output;
  }

  const std::string path_;
};

TEST_F(SettingsTest, TheCommandLineCountsBeforeTheEnvironmentAndThatBeforeTheFile) {
  const std::string file = "node-id = file";
  const Environment environment = {"A=b", "RQLITED_NODE_ID=variable"};
  EXPECT_EQ(node_id(file, environment, {"-node-id=flag"}), "flag");
  EXPECT_EQ(node_id(file, environment), "variable");
  EXPECT_EQ(node_id(file, {}), "file");
  EXPECT_EQ(node_id("", {}), "localhost:4002");
  EXPECT_FALSE(parse("fk = true", {}, {"-fk=false"}).options.foreign_keys);
}

TEST_F(SettingsTest, AnEmptyVariableCountsAsUnset) {
  EXPECT_EQ(node_id("node-id = file", {"RQLITED_NODE_ID="}), "file");
}

TEST_F(SettingsTest, AVariableMayNameTheFileButTheCommandLineCountsFirst) {
  std::ofstream(path_) << "node-id = file";
  const Environment environment = {"RQLITED_CONFIG=" + path_};
  EXPECT_EQ(parse_command_line({"/data"}, "", environment).options.node_id, "file");
  EXPECT_THAT(parse_command_line({"-config=/other", "/data"}, "", environment).output,
              HasSubstr("/other"));
}

TEST_F(SettingsTest, DerivedSettingsFollowTheirSource) {
  const Options options = parse("raft-addr = h:5002", {"RQLITED_HTTP_ADDR=h:5001"}).options;
  EXPECT_EQ(options.raft_adv_addr, "h:5002");
  EXPECT_EQ(options.node_id, "h:5002");
  EXPECT_EQ(options.http_adv_addr, "h:5001");
}

TEST_F(SettingsTest, AnErrorNamesTheFileTheLineAndTheReason) {
  const std::string fatal = "fatal: " + path_;
  EXPECT_EQ(outcome("\nhtp-addr = x:1"), fatal + ", line 2: there is no flag -htp-addr\n");
  EXPECT_EQ(outcome("fk = maybe"),
            fatal + ", line 1: invalid boolean value \"maybe\" for -fk: parse error\n");
  EXPECT_EQ(outcome("fk"), fatal + ": line 1: \"fk\" has no value: write it as fk = value\n");
  EXPECT_EQ(outcome("fk = 1\n\nfk = 0"), fatal + ", line 3: fk is set in line 1 already\n");
  EXPECT_EQ(outcome("-fk = 1"), fatal + ", line 1: write the flag -fk without its dash\n");
  EXPECT_EQ(outcome("config = x"), fatal + ", line 1: -config works on the command line only\n");
  EXPECT_EQ(outcome("raft-reap-node-timeout = 0s"),
            "fatal: -raft-reap-node-timeout must be greater than 0\n");
}

TEST_F(SettingsTest, AFileThatIsMissingIsFatal) {
  const CommandLine line = parse_command_line({"-config=/no/such/file", "/data"}, "");
  EXPECT_EQ(line.exit_code, 1);
  EXPECT_EQ(line.output,
            "fatal: failed to read configuration file: open /no/such/file: no such file or "
            "directory\n");
  EXPECT_EQ(parse_command_line({"-config=/dev/null", "/data"}, "").output,
            "fatal: failed to read configuration file: /dev/null is not a regular file\n");
}

TEST_F(SettingsTest, AnEmptyVariableDoesNotSwitchAProtectionOff) {
  EXPECT_EQ(outcome("", {"RQLITED_AUTH="}),
            "fatal: RQLITED_AUTH must not be empty: unset it to run this node without -auth\n");
  EXPECT_EQ(parse("auth = users", {"RQLITED_AUTH="}).options.auth, "users");
}

TEST_F(SettingsTest, ABadVariableIsFatal) {
  EXPECT_EQ(outcome("", {"RQLITED_RAFT_SNAP=x"}),
            "fatal: RQLITED_RAFT_SNAP: invalid value \"x\" for flag -raft-snap: parse error\n");
}

TEST_F(SettingsTest, VariablesThatSetNothingAreFatalButNotThoseOfOtherPrograms) {
  for (const std::string name :
       {"RQLITED_HTP_ADDR", "RQLITED_HTTP_PORT", "RQLITED_CHECK", "rqlited_auth", "RQLITE_AUTH"}) {
    EXPECT_THAT(outcome("", {name + "=1"}), HasSubstr("fatal: " + name + " sets no flag"));
  }
  EXPECT_EQ(outcome("auth = users",
                    {"RQLITED_PORT=tcp://10.0.0.1:4001", "RQLITED_VERSION=10", "RQLITE_AUTH=users",
                     "RQLITED_SERVICE_HOST=10.0.0.1", "RQLITED_PORT_4001_TCP_ADDR=10.0.0.1",
                     "RQLITED_PATH=/bin/rqlited", "RQLITE_TOKEN=x", "HOME=/"}),
            "run");
}

TEST_F(SettingsTest, CheckCollectsTheMistakesOfAllSources) {
  const CommandLine line = parse("fk\nhtp-addr = x\nhttp-verify-client =", {"RQLITED_AUTH="},
                                 {"-check", "-join-attempts=0", "-http-key=k"});
  EXPECT_TRUE(line.is_check && !line.run);
  EXPECT_THAT(
      line.mistakes.texts(),
      ElementsAre(HasSubstr("line 1"), HasSubstr("line 2"), HasSubstr("line 3"),
                  HasSubstr("RQLITED_AUTH"), HasSubstr("-http-key"), HasSubstr("-join-attempts")));
}

TEST_F(SettingsTest, TheLogSaysWhatSetEachOfThem) {
  const CommandLine line =
      parse("fk = true\nnode-id = x", {"RQLITED_HTTP_ADDR=h:1"}, {"-node-id=a\nb"});
  EXPECT_THAT(line.settings, ElementsAre("config = " + path_ + ", from the command line",
                                         "fk = true, from " + path_ + ", line 1",
                                         "http-addr = h:1, from RQLITED_HTTP_ADDR",
                                         "node-id = a?b, from the command line"));
  EXPECT_THAT(parse_command_line({"/data"}, "").settings, IsEmpty());
}

}  // namespace
}  // namespace rqlite::rqlited
