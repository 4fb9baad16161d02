#include "tools/bench/load.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/net/server.h"

namespace rqlite::bench {
namespace {

net::Response success() { return net::Response::json(R"({"results":[{}]})"); }

// A server that answers the n-th request with what `answer(n)` returns, or holds the request if
// that is null.
class LoadTest : public ::testing::Test, protected net::Handler {
 protected:
  using Answer = std::function<std::unique_ptr<net::Response>(std::int64_t)>;

  LoadTest() {
    net::Server::Options options;
    options.host = "127.0.0.1";
    options.port = "0";
    server_ = *net::Server::listen(options, *this);
    server_->start();
    load_.address = server_->address();
    load_.target = "/db/execute?transaction";
    load_.body = "[\"s\"]";
  }
  ~LoadTest() override {
    server_->stop(Nanos::zero());
    server_->join();
  }

  void handle(net::Request request, std::shared_ptr<net::Reply> reply) override {
    seen_.insert(request.method + " " + request.path + "?" + request.raw_query + " " +
                 request.content_type + " " + request.body);
    if (const std::unique_ptr<net::Response> response = answer_(++requests_)) {
      reply->send(*response);
    } else {
      held_.push_back(std::move(reply));
    }
  }

  Result<Measurement> run(const Progress& progress = {}) {
    return run_load(load_, interrupted_, progress);
  }

  std::unique_ptr<net::Server> server_;
  Load load_;
  std::atomic<bool> interrupted_ = false;
  Answer answer_ = [](std::int64_t) { return std::make_unique<net::Response>(success()); };

  // Touched only by the server's thread, and by tests when no request is under way.
  std::int64_t requests_ = 0;
  std::set<std::string> seen_;
  std::vector<std::shared_ptr<net::Reply>> held_;
};

TEST_F(LoadTest, OneConnectionSendsOneRequestAfterTheOther) {
  load_.requests = 5;
  Nanos sum{0};
  std::vector<std::int64_t> completed;
  const Result<Measurement> measured = run([&](std::int64_t count, Nanos latest) {
    completed.push_back(count);
    sum += latest;
  });
  ASSERT_TRUE(measured.ok());
  EXPECT_EQ(requests_, 5);
  EXPECT_EQ(seen_, std::set<std::string>{"POST /db/execute?transaction application/json [\"s\"]"});
  EXPECT_EQ(completed, (std::vector<std::int64_t>{1, 2, 3, 4, 5}));
  EXPECT_EQ(measured->latencies.count(), 5);
  EXPECT_EQ(measured->duration, sum);
  EXPECT_EQ(server_->report().taken, 1u);
}

TEST_F(LoadTest, ConnectionsAndThreadsShareTheRequests) {
  load_.requests = 100;
  load_.connections = 7;
  load_.threads = 3;
  const Result<Measurement> measured = run();
  ASSERT_TRUE(measured.ok());
  EXPECT_EQ(requests_, 100);
  EXPECT_EQ(measured->latencies.count(), 100);
}

TEST_F(LoadTest, SendsNothingAfterItsTime) {
  load_.requests = 100;
  load_.duration = Nanos::zero();
  const Result<Measurement> measured = run();
  ASSERT_TRUE(measured.ok());
  EXPECT_EQ(requests_, 0);
  EXPECT_EQ(measured->latencies.count(), 0);
}

TEST_F(LoadTest, AFailureEndsItWithoutWaitingForOtherRequests) {
  load_.requests = 100;
  load_.connections = 2;
  answer_ = [](std::int64_t number) {
    return number == 1 ? nullptr
                       : std::make_unique<net::Response>(net::Response::text(503, "no leader"));
  };
  const Result<Measurement> measured = run();
  ASSERT_FALSE(measured.ok());
  EXPECT_EQ(measured.error().text(), "received 503 Service Unavailable");
  EXPECT_EQ(requests_, 2);
}

TEST_F(LoadTest, AnInterruptionKeepsWhatWasMeasured) {
  load_.requests = 100;
  answer_ = [this](std::int64_t number) {
    interrupted_ = number == 4;
    return number == 4 ? nullptr : std::make_unique<net::Response>(success());
  };
  const Result<Measurement> measured = run();
  ASSERT_TRUE(measured.ok());
  EXPECT_EQ(measured->latencies.count(), 3);
}

}  // namespace
}  // namespace rqlite::bench
