#include "tools/output/row_stream.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <utility>

#include "output/string_sink.h"
#include "tools/output/output_mode.h"

namespace rqlite::output {
namespace {

class RowStreamTest : public testing::Test {
 protected:
  static constexpr std::string_view kRows =
      R"({"results":[{"columns":["[a]","b"],"types":["text",""],"values":)"
      R"([["],[\\",[1,2]],["\"]]}",null],["}",1.5],["é",[]])";

  // Writes the rows that the stream takes from `body`, and returns the rest.
  SqlResponse stream(std::string_view body, std::size_t piece, Mode mode = Mode::kCsv) {
    parts_ = 0;
    RowStream rows(
        [&](const SqlResult& part) {
          write_table(part, {mode}, text_, {.is_first = parts_++ == 0, .is_last = false});
          return Status();
        },
        /*part_bytes=*/1);
    for (std::size_t at = 0; at < body.size(); at += piece) {
      EXPECT_TRUE(rows.add(body.substr(at, piece)).ok());
    }
    return *SqlResponse::parse(rows.take_rest());
  }

  StringSink text_;
  int parts_ = 0;
};

TEST_F(RowStreamTest, EachModeWritesTheSameInPartsAsInOne) {
  const std::string body = std::string(kRows) + "]}]}";
  for (const std::string_view name : mode_names()) {
    const Mode mode = mode_named(name).value_or(Mode::kCsv);
    if (!can_write_in_parts(mode)) continue;
    write_table(SqlResponse::parse(body)->results.at(0), {mode}, text_);
    const std::string whole = text_.take();
    for (std::size_t piece = 1; piece <= body.size(); piece++) {
      const SqlResponse rest = stream(body, piece, mode);
      ASSERT_EQ(rest.results.at(0).rows(), 1U);
      write_table(rest.results.at(0), {mode}, text_, {.is_first = false});
      ASSERT_EQ(text_.take(), whole) << name << " in pieces of " << piece;
    }
  }
}

TEST_F(RowStreamTest, AnErrorAfterTheRowsStaysInTheRest) {
  const SqlResponse rest = stream(std::string(kRows) + R"(],"error":"why"}],"session":"s"})", 7);
  EXPECT_EQ(rest.results.at(0).error, "why");
  EXPECT_EQ(rest.session, "s");
}

TEST_F(RowStreamTest, LeavesTheRowsOfLaterResults) {
  const SqlResponse rest =
      stream(R"({"results":[{},{"columns":["a"],"values":[[1],[2],[3]]}]})", 1);
  EXPECT_EQ(parts_, 0);
  EXPECT_EQ(rest.results.at(1).rows(), 3U);
}

TEST_F(RowStreamTest, TheErrorOfItsReceiverEndsIt) {
  RowStream rows([](const SqlResult&) { return invalid("full"); }, 1);
  EXPECT_EQ(rows.add(kRows).text(), "full");
}

}  // namespace
}  // namespace rqlite::output
