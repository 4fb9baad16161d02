#include <gtest/gtest.h>

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/net/socket.h"
#include "common/net/tls_context.h"
#include "net/frame_inbox.h"
#include "net/installed_certificate.h"
#include "net/server_fixture.h"

namespace rqlite::net {
namespace {

// Two streams connected to each other, each on a thread of its own, with small socket buffers.
class FrameStreamPairTest : public ::testing::TestWithParam<Transport> {
 protected:
  using tcp = boost::asio::ip::tcp;

  FrameStreamPairTest() {
    if (GetParam() == Transport::kPlain) return;
    const PemPair pair = Authority("an authority").issue({"localhost"});
    tls_ = *TlsContext::open(install(pair, disk_), disk_, clock_);
    TlsDialer::Options client;
    client.verify_server = false;
    dialer_ = *TlsDialer::open(client, disk_, clock_);
  }

  struct Loop {
    boost::asio::io_context io{1};
    boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work{
        io.get_executor()};
    std::thread thread{[this] { io.run(); }};

    ~Loop() {
      work.reset();
      thread.join();
    }
  };

  // Expects all frames that the other end sends, complete and in order for each of its threads.
  static void expect_all(Inbox& inbox, int threads, int frames) {
    std::map<char, int> next;
    for (int i = 0; i < threads * frames; i++) {
      const Bytes frame = inbox.next();
      ASSERT_NE(frame, "closed");
      EXPECT_EQ(std::stoi(frame.substr(1)), next[frame[0]]++);
    }
  }

  // Small enough that frames are queued, but not smaller: Linux sends less than a segment only
  // after a timer, which incoming data keeps postponing.
  static constexpr int kReceiveBufferBytes = 64 << 10;

  std::pair<End, End> connect(FrameStream::Options options = {}) {
    tcp::acceptor acceptor(left_.io);
    acceptor.open(tcp::v4());
    acceptor.set_option(boost::asio::socket_base::receive_buffer_size(kReceiveBufferBytes));
    acceptor.bind({boost::asio::ip::address_v4::loopback(), 0});
    acceptor.listen();
    tcp::socket to(right_.io);
    to.open(tcp::v4());
    to.set_option(boost::asio::socket_base::receive_buffer_size(kReceiveBufferBytes));
    to.connect(acceptor.local_endpoint());
    tcp::socket from = acceptor.accept(left_.io);
    from.set_option(boost::asio::socket_base::send_buffer_size(4096));
    to.set_option(boost::asio::socket_base::send_buffer_size(4096));
    auto left = std::make_unique<Socket>(std::move(from));
    auto right = std::make_unique<Socket>(std::move(to));
    if (tls_) shake_hands(*left, *right);
    std::pair<End, End> ends;
    ends.first.stream = std::make_unique<FrameStream>(std::move(left), "", options);
    ends.second.stream = std::make_unique<FrameStream>(std::move(right), "", options);
    ends.first.start();
    ends.second.start();
    return ends;
  }

  void shake_hands(Socket& server, Socket& client) {
    std::promise<void> served;
    std::promise<void> dialled;
    boost::asio::post(server.executor(), [&] {
      server.async_handshake(tls_->new_session(server.native_handle()),
                             [&](const Socket::Error& error, std::size_t) {
                               EXPECT_FALSE(error);
                               served.set_value();
                             });
    });
    boost::asio::post(client.executor(), [&] {
      client.async_handshake(dialer_->new_session(client.native_handle(), "localhost"),
                             [&](const Socket::Error& error, std::size_t) {
                               EXPECT_FALSE(error);
                               dialled.set_value();
                             });
    });
    served.get_future().wait();
    dialled.get_future().wait();
  }

  const SystemClock clock_;
  SimFileSystem disk_;
  std::unique_ptr<TlsContext> tls_;  // null: no TLS
  std::unique_ptr<TlsDialer> dialer_;
  Loop left_;
  Loop right_;
};

INSTANTIATE_TEST_SUITE_P(, FrameStreamPairTest,
                         ::testing::Values(Transport::kPlain, Transport::kTls), name_of);

TEST_P(FrameStreamPairTest, BothEndsSendFromManyThreads) {
  constexpr int kFrames = 500;
  const auto [left, right] = connect();
  std::vector<std::thread> senders;
  for (const End* end : {&left, &right}) {
    for (char name = 'a'; name < 'd'; name++) {
      senders.emplace_back([end, name] {
        for (int i = 0; i < kFrames; i++) {
          const std::size_t size = i % 50 == 0 ? 100'000 : static_cast<std::size_t>(i) * 7;
          EXPECT_TRUE(end->stream->send(name + std::to_string(i), Bytes(size, '.')));
        }
      });
    }
  }
  expect_all(*left.inbox, 3, kFrames);
  expect_all(*right.inbox, 3, kFrames);
  for (std::thread& each : senders) each.join();
  left.stream->close();
  EXPECT_EQ(left.inbox->why_closed(), Status());
  EXPECT_EQ(right.inbox->why_closed().code(), Code::kUnavailable);
}

TEST_P(FrameStreamPairTest, EitherEndMayCloseWhileAllSend) {
  FrameStream::Options options;
  options.waiting_bytes_max = 50'000;
  for (int round = 0; round < 50; round++) {
    const auto [left, right] = connect(options);
    std::atomic<bool> closed = false;
    std::vector<std::thread> senders;
    for (const End* end : {&left, &right}) {
      for (char name = 'a'; name < 'c'; name++) {
        senders.emplace_back([&closed, end, name] {
          for (int i = 0; !closed; i++) {
            (void)end->stream->send(name + std::to_string(i), Bytes(3000, '.'));
          }
        });
      }
    }
    for (int i = 0; i < round; i++) (void)right.inbox->next();
    (round % 2 == 0 ? left : right).stream->close();
    if (round % 3 == 0) (round % 2 == 0 ? right : left).stream->close();
    (void)left.inbox->why_closed();
    (void)right.inbox->why_closed();
    closed = true;
    for (std::thread& each : senders) each.join();
    EXPECT_FALSE(left.stream->send("too late"));
    EXPECT_FALSE(right.stream->send("too late"));
  }
}

}  // namespace
}  // namespace rqlite::net
