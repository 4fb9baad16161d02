#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "output/string_sink.h"
#include "shell/fake_http_sender.h"
#include "tools/shell/session.h"

namespace rqlite::shell {
namespace {

class WatchCommandTest : public ::testing::Test {
 protected:
  static std::string event(int value) {
    return R"(data: {"results":[{"columns":["n"],"values":[[)" + std::to_string(value) +
           "]]}]}\n\n";
  }
  static std::string failure() { return "data: {\"results\":[{\"error\":\"no table\"}]}\n\n"; }

  std::string run(std::string_view line = ".watch SELECT n") {
    session_.run(".mode csv");
    session_.run(line);
    return out_.take();
  }

  FakeHttpSender sender_;
  // The command pauses only after it has tried them all.
  NodeClient node_{sender_, {.hosts = {"a:1", "b:1", "c:1", "d:1", "e:1", "f:1", "g:1"}}};
  output::StringSink out_;
  output::StringSink errors_;
  Console console_{out_, errors_, false};
  Session session_{node_, console_};
};

TEST_F(WatchCommandTest, GoesOnAtAnotherHostWithoutRepeatingAResult) {
  sender_.respond(200, event(1) + event(2) + "data: {");
  sender_.dead_hosts = {"b:1"};
  sender_.respond(200, "event: unavailable\ndata: {\"error\":\"no leader\"}\n\n");
  sender_.respond(502, "");
  sender_.respond(503, "");
  sender_.respond(200, event(2) + "event: new\ndata: x\n\n" + event(3));
  sender_.respond(403, "no\n");
  EXPECT_EQ(run(), "n\n1\nn\n2\nn\n3\nERR! server responded with 403 Forbidden: no\n");
  EXPECT_EQ(errors_.take(),
            "note: a:1: the stream has ended. Reconnecting\nnote: watching on f:1\n"
            "note: f:1: the stream has ended. Reconnecting\n");
}

TEST_F(WatchCommandTest, OnlyAnErrorInTheFirstResultEndsIt) {
  sender_.respond(200, failure() + event(1));
  EXPECT_EQ(run(), "ERR! no table\n");
  sender_.respond(200, event(1) + failure() + event(1) + "data: <html>\n\n");
  EXPECT_EQ(run(), "n\n1\nError: no table\nn\n1\nERR! unexpected server response\n");
}

TEST_F(WatchCommandTest, WithBailAnyErrorEndsIt) {
  run(".bail on");
  sender_.respond(200, event(1) + "data: {\"error\":\"too large\"}\n\n" + event(2));
  EXPECT_EQ(run(), "n\n1\nError: too large\n");
}

TEST_F(WatchCommandTest, SaysWhyItCannotBegin) {
  EXPECT_EQ(run(".watch ;"), "ERR! usage: .watch SQL\n");
  sender_.respond(404, "");
  EXPECT_THAT(run(), ::testing::HasSubstr("404 Not Found"));
  sender_.dead_hosts = {":1"};
  EXPECT_EQ(run(), "ERR! no host available to watch: connection refused\n");
  session_.settings().at.emplace();
  EXPECT_THAT(run(), ::testing::HasSubstr(".at now"));
}

}  // namespace
}  // namespace rqlite::shell
