#include "common/curl/client.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <future>
#include <string>

#include "common/base/file_system.h"
#include "net/server_fixture.h"

namespace rqlite::curl {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

// Sends requests to a server that describes them in its response.
class ACurlTest : public net::AServerTest {
 protected:
  explicit ACurlTest(net::Transport transport) : AServerTest(transport, {}) {}

  Result<Response> send(Request request) { return client_.send(request); }

  Client client_{{}};
};

class CurlClientTest : public ACurlTest {
 protected:
  CurlClientTest() : ACurlTest(net::Transport::kPlain) {}
  [[nodiscard]] std::string url(const std::string& target) const {
    return "http://" + server_->address() + target;
  }
};

TEST_F(CurlClientTest, SendsAndReceives) {
  const Result<Response> got = send({.url = url("/a?b=c")});
  ASSERT_TRUE(got.ok()) << got.status().text();
  EXPECT_EQ(got->status, 200);
  EXPECT_EQ(got->body, "GET /a?b=c \n");
  EXPECT_EQ(got->header("x-RQLITE-version"), "v1");
  EXPECT_EQ(got->header("x-none"), std::nullopt);
  EXPECT_EQ(send({.method = "POST", .url = url("/a"), .body = "text"})->body, "POST /a? text\n");
  EXPECT_EQ(send({.method = "POST", .url = url("/a")})->body, "POST /a? \n");
  EXPECT_EQ(send({.method = "DELETE", .url = url("/a"), .body = "x"})->body, "DELETE /a? x\n");
  EXPECT_EQ(send({.method = "HEAD", .url = url("/a")})->status, 200);
  EXPECT_EQ(server_->report().taken, 1u) << "one connection is enough";
}

TEST_F(CurlClientTest, SendsOnlyTheHeadersThatItIsGiven) {
  const Request with{.method = "POST",
                     .url = url("/fields"),
                     .headers = {{"Content-Type", "text/x"}, {"X", "one"}, {"X", ""}},
                     .body = "b"};
  EXPECT_EQ(send(with)->body, "text/x one \n");
  EXPECT_EQ(send({.method = "POST", .url = url("/fields"), .body = "b"})->body, "\n");
}

TEST_F(CurlClientTest, StreamsALargeBody) {
  const std::uint64_t size = 3 << 20;
  std::uint64_t reported = 0;
  const Request large{.method = "PUT",
                      .url = url("/a"),
                      .upload = Upload{[](std::uint64_t, char* to, std::size_t bytes) {
                                         std::fill_n(to, bytes, 'x');
                                         return Result<std::size_t>(bytes);
                                       },
                                       size},
                      .on_progress = [&](const Progress& now) { reported = now.sent; }};
  EXPECT_EQ(send(large)->body, "PUT /a? " + std::to_string(size) + "\n");
  EXPECT_EQ(reported, size);
}

TEST_F(CurlClientTest, AnUploadThatCannotBeReadFails) {
  const Upload broken{[](std::uint64_t, char*, std::size_t) {
                        return Result<std::size_t>(Status(Code::kFailed, "the disk is gone"));
                      },
                      10};
  const Result<Response> got = send({.method = "PUT", .url = url("/a"), .upload = broken});
  EXPECT_EQ(got.status(), Status(Code::kFailed, "the disk is gone"));
}

TEST_F(CurlClientTest, PassesASuccessfulBodyOn) {
  Bytes pieces;
  Request request{.url = url("/a"), .on_piece = [&](BytesView piece) {
                    pieces += piece;
                    return Status();
                  }};
  EXPECT_EQ(send(request)->body, "");
  EXPECT_EQ(pieces, "GET /a? \n");
  request.on_piece = [](BytesView) { return Status(Code::kDiskFull, "full"); };
  EXPECT_EQ(send(request).status(), Status(Code::kDiskFull, "full"));
}

TEST_F(CurlClientTest, LimitsTheBodyThatItCollects) {
  Client client({.body_bytes_max = 5});
  EXPECT_EQ(client.send({.url = url("/a")}).status().code(), Code::kTooLarge);
}

TEST_F(CurlClientTest, SaysWhyThereIsNoResponse) {
  Result<Response> got = send({.url = "http://127.0.0.1:1/"});
  EXPECT_EQ(got.status().code(), Code::kUnavailable);
  EXPECT_THAT(got.status().text(), HasSubstr("Connection refused"));
  EXPECT_EQ(send({.url = "gopher://localhost/"}).status().code(), Code::kInvalid);
  EXPECT_EQ(send({.url = "http://a b/"}).status().code(), Code::kInvalid);
  got = send({.url = url("/hold"), .timeout = 10ms});
  EXPECT_EQ(got.status().code(), Code::kDeadline);
}

TEST_F(CurlClientTest, GivesUpOnASilentServer) {
  EXPECT_EQ(send({.url = url("/hold"), .stall_timeout = 10ms}).status(),
            Status(Code::kDeadline, "the server was silent for 10ms"));
}

TEST_F(CurlClientTest, CanBeCancelled) {
  std::future<Result<Response>> waiting =
      std::async(std::launch::async, [&] { return send({.url = url("/hold")}); });
  const std::shared_ptr<net::Reply> held = handler_.take();
  client_.cancel();
  EXPECT_EQ(waiting.get().status(), Status(Code::kUnavailable, "cancelled"));
  EXPECT_EQ(send({.url = url("/a")}).status().code(), Code::kUnavailable);
}

TEST_F(CurlClientTest, NeedsNoProxyForThisMachine) {
  ASSERT_EQ(::setenv("http_proxy", "http://127.0.0.1:1", 1), 0);
  EXPECT_TRUE(send({.url = url("/a")}).ok());
  ASSERT_EQ(::unsetenv("http_proxy"), 0);
}

class CurlClientTlsTest : public ACurlTest {
 protected:
  CurlClientTlsTest() : ACurlTest(net::Transport::kTls) {
    EXPECT_TRUE(posix_file_system().replace_file(ca_, authority_.pem()).ok());
  }
  ~CurlClientTlsTest() override { std::filesystem::remove(ca_); }

  // The server's certificate is for "localhost" and 127.0.0.1.
  Result<Response> ask(Client::Options options) {
    Client client(std::move(options));
    return client.send({.url = "https://" + server_->address() + "/a"});
  }

  const std::string ca_ = ::testing::TempDir() + "curl_client_test_ca.pem";
};

TEST_F(CurlClientTlsTest, ChecksWhoAnswers) {
  EXPECT_THAT(ask({}).status().text(), HasSubstr("certificate"));
  EXPECT_TRUE(ask({.ca_file = ca_}).ok());
  EXPECT_TRUE(ask({.verify_server = false}).ok());
  EXPECT_FALSE(ask({.ca_file = ca_, .server_name = "other"}).ok());
  const Result<Response> named = ask({.ca_file = ca_, .server_name = "localhost"});
  ASSERT_TRUE(named.ok()) << named.status().text();
  EXPECT_EQ(named->body, "GET /a? \n");
}

}  // namespace
}  // namespace rqlite::curl
