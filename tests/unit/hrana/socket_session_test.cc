#include "api/hrana/socket_session.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "hrana/scripted_socket.h"

namespace rqlite::hrana {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using CloseCode = net::WebSocket::CloseCode;

constexpr const char* kHello = R"({"type":"hello","jwt":null})";

Bytes ask(std::string_view type, std::string_view fields) {
  return fmt::format(R"({{"type":"request","request_id":7,"request":{{"type":"{}",{}}}}})", type,
                     fields);
}
Bytes open_stream(int id) { return ask("open_stream", fmt::format(R"("stream_id":{})", id)); }
Bytes close_stream(int id) { return ask("close_stream", fmt::format(R"("stream_id":{})", id)); }
Bytes execute_on(int id, std::string_view sql) {
  return ask("execute", fmt::format(R"("stream_id":{},"stmt":{{"sql":"{}"}})", id, sql));
}

class SocketSessionTest : public ::testing::Test {
 protected:
  SocketSessionTest() { socket->open(); }
  ~SocketSessionTest() override { socket->disconnect(); }

  const std::shared_ptr<ScriptedSocket> socket = std::make_shared<ScriptedSocket>();
  const std::vector<std::string>& asked = socket->scripted->asked;
};

TEST_F(SocketSessionTest, NothingRunsBeforeHello) {
  EXPECT_THAT(socket->exchange({open_stream(1), execute_on(1, "a")}), IsEmpty());
  EXPECT_EQ(socket->closed_with, CloseCode::kProtocolError);
}

TEST_F(SocketSessionTest, NothingRunsAfterARefusedHello) {
  EXPECT_THAT(
      socket->exchange({R"({"type":"hello","jwt":"wrong"})", open_stream(1), execute_on(1, "a")}),
      ElementsAre(HasSubstr("hello_error")));
  EXPECT_EQ(socket->closed_with, CloseCode::kPolicy);
}

TEST_F(SocketSessionTest, EachRequestNeedsThePermissionAgain) {
  socket->exchange({kHello, open_stream(1)});
  socket->token = "wrong";
  EXPECT_THAT(socket->exchange({execute_on(1, "a")}), ElementsAre(HasSubstr("UNAUTHORIZED")));
  EXPECT_THAT(asked, IsEmpty());
}

TEST_F(SocketSessionTest, StreamsHaveTheirOwnTransactionsWhichEndWithThem) {
  socket->exchange({kHello, open_stream(1), open_stream(2), open_stream(3), execute_on(1, "BEGIN"),
                    execute_on(1, "a")});
  socket->exchange(
      {execute_on(2, "b"), execute_on(2, "BEGIN"), execute_on(2, "c"), close_stream(2)});
  EXPECT_THAT(socket->exchange({execute_on(2, "d")}), ElementsAre(HasSubstr("STREAM_CLOSED")));
  socket->disconnect();
  EXPECT_THAT(asked, ElementsAre("begin a", "run b", "begin c", "rollback", "rollback"));
  EXPECT_TRUE(socket->closed_with.has_value());
}

TEST_F(SocketSessionTest, RequestHasTheStoredTextOfItsArrival) {
  const Bytes use = ask("execute", R"("stream_id":1,"stmt":{"sql_id":5})");
  socket->exchange({kHello, open_stream(1), ask("store_sql", R"("sql_id":5,"sql":"a")"), use, use,
                    ask("close_sql", R"("sql_id":5)"), ask("store_sql", R"("sql_id":5,"sql":"b")"),
                    use});
  EXPECT_THAT(asked, ElementsAre("run a", "run a", "run b"));
}

TEST_F(SocketSessionTest, CursorIsFetchedInPartsAndBlocksItsStream) {
  const Bytes fetch = ask("fetch_cursor", R"("cursor_id":2,"max_count":2)");
  socket->exchange({kHello, open_stream(1), ask("open_cursor", R"("stream_id":1,"cursor_id":2,
      "batch":{"steps":[{"stmt":{"sql":"a"}},{"stmt":{"sql":"bad"}}]})")});
  EXPECT_THAT(socket->exchange({execute_on(1, "b")}), ElementsAre(HasSubstr("open cursor")));
  EXPECT_THAT(socket->exchange({fetch, fetch}),
              ElementsAre(HasSubstr(R"(null}],"done":false)"),
                          HasSubstr(R"("SQLITE_ERROR"}}],"done":true)")));
  EXPECT_THAT(
      socket->exchange({ask("close_cursor", R"("cursor_id":2)"), fetch, execute_on(1, "c")}),
      Contains(HasSubstr("CURSOR_CLOSED")));
  EXPECT_THAT(asked, ElementsAre("run a", "run bad", "run c"));
}

TEST_F(SocketSessionTest, PragmaIsCheckedOnlyIfItsStreamIsClosedWithIt) {
  constexpr const char* kOff = "PRAGMA foreign_keys=OFF";
  EXPECT_THAT(socket->exchange({kHello, open_stream(1), execute_on(1, kOff)}), SizeIs(3));
  socket->exchange({open_stream(2), execute_on(2, kOff), execute_on(2, "a"), close_stream(2)});
  EXPECT_THAT(asked, ElementsAre("run a"));
  socket->exchange(
      {open_stream(3), execute_on(3, kOff), open_stream(4), open_stream(5), close_stream(3)});
  EXPECT_THAT(asked, ElementsAre("run a", HasSubstr("pragma_foreign_key_list")));
}

TEST_F(SocketSessionTest, ClientThatReadsNoResponsesIsNotServedOn) {
  socket->exchange({kHello, open_stream(1)});
  socket->holds_responses = true;
  socket->exchange(std::vector(SocketSession::kWaitingMax + 5, execute_on(1, "a")));
  EXPECT_THAT(asked, SizeIs(1));
  EXPECT_THAT(socket->unread, SizeIs(5));
  socket->read_responses();
  EXPECT_THAT(asked, SizeIs(SocketSession::kWaitingMax + 5));
}

}  // namespace
}  // namespace rqlite::hrana
