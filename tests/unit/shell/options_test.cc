#include "tools/shell/options.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace rqlite::shell {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

Result<Options> parsed(const std::vector<std::string>& arguments) {
  return parse_options(arguments, [](const std::string& path) { return path == "my certs.pem"; });
}

std::string error_of(const std::vector<std::string>& arguments) {
  return parsed(arguments).status().text();
}

TEST(OptionsTest, AValueIsAttachedOrFollows) {
  for (const std::vector<std::string>& arguments :
       std::vector<std::vector<std::string>>{{"--port", "5"},
                                             {"--port=5"},
                                             {"-p", "5"},
                                             {"-p=5"},
                                             {"-p5"},
                                             {"SELECT 1", "-ip5", ".tables"}}) {
    EXPECT_EQ(parsed(arguments)->port, "5") << arguments.front();
  }
}

TEST(OptionsTest, OtherArgumentsAreCommandsOrRefused) {
  const Result<Options> options =
      parsed({".mode csv", "-i", "true", "", "VACUUM", "--", "-- one\nSELECT 1"});
  EXPECT_THAT(options->commands, ElementsAre(".mode csv", "VACUUM", "-- one\nSELECT 1"));
  EXPECT_TRUE(options->bail && options->insecure);
  for (const char* argument : {"db.example.com", "./a.sql", "4001", "-", "false"}) {
    EXPECT_THAT(error_of({"-i", argument}), HasSubstr("neither SQL nor a command"));
  }
}

TEST(OptionsTest, SwitchesCanBeBundled) {
  const Result<Options> options = parsed({"-iv"});
  EXPECT_TRUE(options->insecure && options->wants_version);
  EXPECT_FALSE(parsed({"--insecure=false"})->insecure);
}

TEST(OptionsTest, AnOptionWithoutItsValueGetsTheEmptyText) {
  EXPECT_EQ(address_of(*parsed({"-H"})), ":4001");
  EXPECT_EQ(parsed({"-H", "-i"})->host, "");
  EXPECT_EQ(error_of({"-p"}), "`' couldn't converted to an uint");
}

TEST(OptionsTest, MistakesAreNamed) {
  EXPECT_EQ(error_of({"-h", "--nope"}), "undefined option --nope");
  EXPECT_EQ(error_of({"-x"}), "undefined option -x");
  EXPECT_EQ(error_of({"-p", "abc"}), "`abc' couldn't converted to an uint");
  EXPECT_EQ(error_of({"-p", "65536"}), "value overflow");
  EXPECT_EQ(error_of({"-i=maybe"}), "`maybe' couldn't converted to a bool");
  EXPECT_EQ(error_of({"-t", "xx"}), "time: invalid duration \"xx\"");
}

TEST(OptionsTest, ATimeoutIsANumberOfSecondsOrADuration) {
  EXPECT_EQ(parsed({})->timeout, 30s);
  EXPECT_EQ(parsed({"-t", "5"})->timeout, 5s);
  EXPECT_EQ(parsed({"-t", "1m30s"})->timeout, 90s);
  EXPECT_EQ(parsed({"-t", "0"})->timeout, 0s);
}

TEST(OptionsTest, AlternativesAreAList) {
  EXPECT_THAT(parsed({"-a", " a:1, ,b:2,"})->alternatives, ElementsAre("a:1", "b:2"));
}

TEST(OptionsTest, TheLetterCIsForCertificatesAndCommands) {
  EXPECT_EQ(parsed({"-c", "ca.pem"})->ca_cert, "ca.pem");
  EXPECT_EQ(parsed({"-c", "my certs.pem"})->ca_cert, "my certs.pem");
  EXPECT_THAT(parsed({"-c", "my certs.pem"})->commands, IsEmpty());
  EXPECT_THAT(parsed({"-c", "VACUUM", "-c", "analyze;"})->commands,
              ElementsAre("VACUUM", "analyze;"));
  EXPECT_THAT(parsed({"-c", ".tables", "-c", "SELECT 1", "--command", "VACUUM"})->commands,
              ElementsAre(".tables", "SELECT 1", "VACUUM"));
}

TEST(OptionsTest, UsageListsNamesAndDefaults) {
  EXPECT_THAT(usage(), ::testing::StartsWith(
                           "Options:\n\n  -h, --help\n      display help information\n\n"));
  EXPECT_THAT(usage(), HasSubstr("\n  -p, --port[=4001]\n      rqlited host port\n"));
}

// Scheme, host and port after the variable had this value, or the error.
std::string host_from(const std::string& value) {
  Options options;
  const Status status = apply_host_variable(value, options);
  return status.ok() ? options.scheme + "://" + address_of(options) : status.text();
}

TEST(OptionsTest, TheVariableNamesANode) {
  EXPECT_EQ(host_from("//db"), "http://db:4001");
  EXPECT_EQ(host_from("HTTPS://db:5"), "https://db:5");
  EXPECT_EQ(host_from("http://[::1]:5/path"), "http://[::1]:5");
  EXPECT_EQ(host_from("//[::1]"), "http://[::1]:4001");
}

TEST(OptionsTest, AnotherValueOfTheVariableIsAnError) {
  constexpr const char* kNoHost = "RQLITE_HOST does not contain a hostname";
  EXPECT_EQ(host_from("ftp://db"), "unsupported protocol ftp");
  EXPECT_EQ(host_from("localhost:4001"), "unsupported protocol localhost");
  EXPECT_EQ(host_from(""), kNoHost);
  EXPECT_EQ(host_from("localhost"), kNoHost);
  EXPECT_EQ(host_from("http://"), kNoHost);
  EXPECT_EQ(host_from("127.0.0.1:4001"),
            "parse \"127.0.0.1:4001\": first path segment in URL cannot contain colon");
  EXPECT_EQ(host_from("//db:x"), "parse \"//db:x\": invalid port \":x\" after host");
}

}  // namespace
}  // namespace rqlite::shell
