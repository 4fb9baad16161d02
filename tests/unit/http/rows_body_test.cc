#include "api/http/queue/rows_body.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "api/http/request_cost.h"

namespace rqlite::http {
namespace {

class RowsBodyTest : public testing::Test {
 protected:
  // Each statement with its parameters, or the error.
  static std::string inserts(const Bytes& body, const RowsTarget& target = {"t"}) {
    const Result<requests::Statements> parsed = parse_rows(body, target);
    if (!parsed.ok()) return parsed.error().text();
    std::string text;
    for (command::RequestReader reader(command::first_request(parsed->encoded)); reader.next();) {
      text += reader.sql();
      for (const command::Parameter& each : reader.parameters()) text += " " + shown(each.value);
      text += ";";
    }
    return text;
  }

  // The parameter that `json` becomes, or the error.
  static std::string value(const std::string& json) {
    const std::string sql = R"(INSERT INTO "t"("v") VALUES(?) )";
    const std::string text = inserts(R"({"v":)" + json + "}");
    return text.starts_with(sql) ? text.substr(sql.size(), text.size() - sql.size() - 1) : text;
  }

  static std::string shown(const sqlite::ValueView& value) {
    if (value.type == sqlite::ValueType::kInteger) return std::to_string(value.integer);
    if (value.type == sqlite::ValueType::kReal) return fmt::format("real:{}", value.real);
    if (value.type == sqlite::ValueType::kText) return fmt::format("<{}>", value.bytes);
    return value.type == sqlite::ValueType::kNull ? "null" : "blob";
  }

  // Rows of which none can share its SQL with the one before.
  static Bytes alternating_rows(int pairs) {
    Bytes body;
    for (int i = 0; i < pairs; i++) body += R"({}{"a":0.1})";
    return body;
  }
};

TEST_F(RowsBodyTest, EachRowIsAnInsertWithItsOwnKeys) {
  EXPECT_EQ(
      inserts(R"({} {"a":1,"b":2} {"a":3,"b":4} {"b":5,"a":6})"),
      R"(INSERT INTO "t" DEFAULT VALUES;INSERT INTO "t"("a","b") VALUES(?,?) 1 2;)"
      R"(INSERT INTO "t"("a","b") VALUES(?,?) 3 4;INSERT INTO "t"("b","a") VALUES(?,?) 5 6;)");
}

TEST_F(RowsBodyTest, LayoutDoesNotChangeRows) {
  for (const char* body :
       {R"([{"a":1},{"a":[2]}])", R"([{"a":1}][][{"\u0061":[2]}])", R"({"a":1}{"a":[2]})",
        "\xef\xbb\xbf\r\n{\"a\":1}\r\n\r\n{\"a\":[2]}\r\n",
        "[\n\t{ \"a\" : 1\n} ,\r{\"a\": [\n 2\n ] }\n]"}) {
    EXPECT_EQ(inserts(body),
              R"(INSERT INTO "t"("a") VALUES(?) 1;INSERT INTO "t"("a") VALUES(?) <[2]>;)");
  }
}

TEST_F(RowsBodyTest, ScalarsKeepTypeAndValue) {
  EXPECT_EQ(value("9007199254740993"), "9007199254740993");
  EXPECT_EQ(value("-9223372036854775808"), "-9223372036854775808");
  EXPECT_EQ(value("1.0"), "real:1");
  EXPECT_EQ(value("100000000000000000000E0"), "real:1e+20");
  EXPECT_EQ(value("100000000000000000000"), "<100000000000000000000>");
  EXPECT_EQ(value("5e-324"), "real:5e-324");
  EXPECT_EQ(value("true") + value("false") + value("null"), "10null");
  EXPECT_EQ(value(R"("x'00'")"), "<x'00'>");
  EXPECT_EQ(value(R"("\u0000\\")"), std::string("<\0\\>", 4));
}

TEST_F(RowsBodyTest, NestedValuesLoseOnlyWhitespace) {
  EXPECT_EQ(value(R"({ "a": " ]\" ", "a": [ 18446744073709551616, 1.10 ] })"),
            R"(<{"a":" ]\" ","a":[18446744073709551616,1.10]}>)");
  const std::string deep = std::string(100'000, '[') + std::string(100'000, ']');
  EXPECT_EQ(value(deep), "<" + deep + ">");
}

TEST_F(RowsBodyTest, ColumnTakesWholeObjects) {
  EXPECT_EQ(inserts(R"([{"a": 1, "A": 1e999}, {}])", {"t", "d"}),
            R"(INSERT INTO "t"("d") VALUES(?) <{"a":1,"A":1e999}>;)"
            R"(INSERT INTO "t"("d") VALUES(?) <{}>;)");
}

TEST_F(RowsBodyTest, QuotesNames) {
  EXPECT_EQ(inserts(R"({"":1,"a\";":2})", {"x\".y"}),
            R"(INSERT INTO "x"".y"("","a"";") VALUES(?,?) 1 2;)");
}

TEST_F(RowsBodyTest, RejectsUnusableNames) {
  for (const Bytes& name : {Bytes(), Bytes("a\0b", 3), Bytes("\xff"), Bytes(1025, 'a')}) {
    EXPECT_THAT(inserts("{}", {name}), testing::StartsWith("the table name must be"));
    EXPECT_THAT(inserts("{}", {"t", name}), testing::StartsWith("the column name must be"));
  }
}

TEST_F(RowsBodyTest, NumbersOutOfRangeKeepTheirDigits) {
  for (const std::string json : {"9223372036854775808", "-9223372036854775809", "1e999", "1e-999",
                                 "Infinity", "-Infinity"}) {
    EXPECT_EQ(value(json), "<" + json + ">");
  }
  EXPECT_EQ(value("NaN"), "null");
}

TEST_F(RowsBodyTest, TakesNumbersAsCPrintsThem) {
  for (const char* json : {"nan", "-nan", "NAN"}) EXPECT_EQ(value(json), "null") << json;
  EXPECT_EQ(value("inf"), "<Infinity>");
  EXPECT_EQ(value("-INF"), "<-Infinity>");
  EXPECT_EQ(value(R"([nan,"\" nan ",{"inf":inf}])"), R"(<[NaN,"\" nan ",{"inf":Infinity}]>)");
  for (const char* json : {"nano", "info", "--inf", "[nan,\"\\"}) {
    EXPECT_THAT(value(json), testing::StartsWith("line 1, column ")) << json;
  }
}

TEST_F(RowsBodyTest, InvalidTextIsReplaced) {
  EXPECT_EQ(value(R"("a\ud83d")"), "<a\uFFFD>");
  EXPECT_EQ(value("\"caf\xe9\""), "<caf\uFFFD>");
  EXPECT_EQ(value(R"(["\ud83d","\u00e9"])"), "<[\"\uFFFD\",\"\\u00e9\"]>");
  EXPECT_EQ(inserts(R"({"a\u0000":1})"), R"(INSERT INTO "t"("""a\u0000""") VALUES(?) 1;)");
}

TEST_F(RowsBodyTest, LastOfRepeatedKeysWins) {
  EXPECT_EQ(inserts(R"({"a":1,"b":2,"a":3,"\u0041":4})"),
            R"(INSERT INTO "t"("a","b") VALUES(?,?) 4 2;)");
}

TEST_F(RowsBodyTest, ErrorsNameTheLine) {
  for (const std::string row :
       {R"({"a":NaNa})", R"({"a":)", R"({"a)", "[{}", "[[{}]]", "[{},1]", "7", "{},{}"}) {
    EXPECT_THAT(inserts("{}\r\n\r\n" + row), testing::StartsWith("line 3, column ")) << row;
  }
}

TEST_F(RowsBodyTest, TakesBodyWithoutRows) {
  for (const char* body : {"", " \n", "[]"}) EXPECT_EQ(inserts(body), "");
}

TEST_F(RowsBodyTest, MemoryEstimateCoversRepeatedTableName) {
  const Bytes table(1024, '"');
  const Bytes body = alternating_rows(100);
  const RequestCost cost(RequestCost::Form::kRows, 0, false);
  EXPECT_GE(cost.with_table_name(table.size()).of(body),
            cost.of_size(parse_rows(body, {table})->encoded.size()));
}

}  // namespace
}  // namespace rqlite::http
