#include "api/mcp/protocol.h"

#include <gmock/gmock.h>

#include <string>

#include "fakes/fake_headers.h"

namespace rqlite::mcp {
namespace {

using ::testing::HasSubstr;

class ProtocolTest : public ::testing::Test {
 protected:
  // "list", the name of the called tool, or the status and the code of any error.
  std::string post(const std::string& body) {
    const Message message = parse_message(body, headers_, "v1");
    if (const auto* call = std::get_if<CallTool>(&message)) return std::string(call->tool->name);
    if (std::holds_alternative<ListTools>(message)) return "list";
    const auto& response = std::get<net::Response>(message);
    body_ = response.body;
    const std::string code(body_.empty() ? "" : field("error", "code"));
    return std::to_string(response.status) + (code.empty() ? "" : " " + code);
  }
  std::string legacy(const std::string& method, const std::string& params = "{}") {
    return post(R"({"jsonrpc":"2.0","id":1,"method":")" + method + R"(","params":)" + params + "}");
  }
  std::string modern(const std::string& method, const std::string& revision = "2026-07-28") {
    headers_.fields = {
        {"MCP-Protocol-Version", revision}, {"Mcp-Method", method}, {"Mcp-Name", "query"}};
    return legacy(method, modern_params(revision));
  }
  static std::string modern_params(const std::string& revision = "2026-07-28") {
    return R"({"name":"query","_meta":{"io.modelcontextprotocol/clientCapabilities":{},)"
           R"("io.modelcontextprotocol/protocolVersion":")" +
           revision + "\"}}";
  }
  [[nodiscard]] BytesView field(std::string_view object, std::string_view name) const {
    return (*json::JsonView::parse(body_))[object][name].json();
  }

  FakeHeaders headers_;
  Bytes body_;
};

TEST_F(ProtocolTest, InitializeAgreesOnALegacyRevision) {
  EXPECT_EQ(legacy("initialize", R"({"protocolVersion":"2024-11-05"})"), "200");
  EXPECT_EQ(field("result", "protocolVersion"), R"("2024-11-05")");
  EXPECT_EQ(legacy("initialize", R"({"protocolVersion":"2025-03-26"})"), "200");
  EXPECT_EQ(field("result", "protocolVersion"), R"("2024-11-05")") << "the other one has batches";
  EXPECT_EQ(legacy("initialize", R"({"protocolVersion":"2025-06-18"})"), "200");
  EXPECT_EQ(field("result", "protocolVersion"), R"("2025-06-18")");
  for (const std::string other : {"1999-01-01", "2026-07-28"}) {
    legacy("initialize", R"({"protocolVersion":")" + other + "\"}");
    EXPECT_EQ(field("result", "protocolVersion"), R"("2025-11-25")");
  }
}

TEST_F(ProtocolTest, EachGenerationHasItsOwnMethods) {
  EXPECT_EQ(legacy("ping"), "200");
  EXPECT_EQ(legacy("tools/list"), "list");
  EXPECT_EQ(legacy("tools/call", R"({"name":"undo"})"), "undo");
  EXPECT_EQ(legacy("server/discover"), "200 -32601");
  EXPECT_EQ(modern("ping"), "404 -32601");
  EXPECT_EQ(modern("initialize"), "404 -32601");
  EXPECT_EQ(modern("tools/list"), "list");
  EXPECT_EQ(modern("server/discover"), "200");
  EXPECT_EQ(field("result", "resultType"), R"("complete")");
  EXPECT_EQ(field("result", "cacheScope"), R"("private")");
}

TEST_F(ProtocolTest, ModernHeadersMustMatchTheBody) {
  for (std::size_t i = 0; i < 3; i++) {
    EXPECT_EQ(modern("tools/call"), "query");
    headers_.fields[i].second = "other";
    EXPECT_EQ(legacy("tools/call", modern_params()), "400 -32020");
    headers_.fields[i].first = "Other";
    EXPECT_EQ(legacy("tools/call", modern_params()), "400 -32020");
  }
  headers_.fields.emplace_back("Mcp-Name", "=?base64?cXVlcnk=?=");
  EXPECT_EQ(legacy("tools/call", modern_params()), "query");
}

TEST_F(ProtocolTest, ModernRequestNeedsItsMeta) {
  modern("tools/list");
  EXPECT_EQ(legacy("tools/list"), "400 -32602");
  EXPECT_EQ(
      legacy("tools/list", R"({"_meta":{"io.modelcontextprotocol/protocolVersion":"2026-07-28"}})"),
      "400 -32602");
}

TEST_F(ProtocolTest, UnknownRevisionGetsTheSupportedOnes) {
  EXPECT_EQ(modern("tools/list", "2099-01-01"), "400 -32022");
  EXPECT_THAT(body_, HasSubstr(R"("requested":"2099-01-01","supported":["2026-07-28",)"));
  EXPECT_EQ(legacy("tools/list"), "400 -32022");
}

TEST_F(ProtocolTest, IdReturnsAsItWasWritten) {
  post(R"({"jsonrpc":"2.0","id":99999999999999999999,"method":"ping"})");
  EXPECT_EQ(body_, R"({"jsonrpc":"2.0","id":99999999999999999999,"result":{}})");
}

TEST_F(ProtocolTest, OnlyANotificationMayLackAnId) {
  EXPECT_EQ(post(R"({"jsonrpc":"2.0","method":"notifications/initialized"})"), "202");
  EXPECT_EQ(post(R"({"jsonrpc":"2.0","method":"tools/call","params":{"name":"write"}})"),
            "400 -32600");
}

TEST_F(ProtocolTest, MalformedMessagesAreRefused) {
  for (const char* body : {"", "{", "{} {}"}) EXPECT_EQ(post(body), "400 -32700") << body;
  for (const char* body :
       {"7", R"([{"jsonrpc":"2.0","id":1,"method":"ping"}])", R"({"id":1,"method":"ping"})",
        R"({"jsonrpc":"2.0","id":null,"method":"ping"})", R"({"jsonrpc":"2.0","id":1})"}) {
    EXPECT_EQ(post(body), "400 -32600") << body;
  }
  EXPECT_EQ(legacy("ping", "[]"), "400 -32600");
  EXPECT_EQ(legacy("tools/call", R"({"name":"drop"})"), "200 -32602");
  EXPECT_EQ(legacy("tools/call", R"({"name":"query","arguments":[]})"), "200 -32602");
}

TEST_F(ProtocolTest, LargeMessageIsRefusedUnparsed) {
  EXPECT_EQ(post(std::string(kMessageBytesMax, '[')), "400 -32700");
  EXPECT_EQ(post(std::string(kMessageBytesMax + 1, '[')), "413 -32600");
}

}  // namespace
}  // namespace rqlite::mcp
