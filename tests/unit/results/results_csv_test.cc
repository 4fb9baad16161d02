#include "api/results/results_csv.h"

#include <gtest/gtest.h>

#include <limits>
#include <string>
#include <vector>

namespace rqlite::results {
namespace {

using sqlite::ValueView;

Bytes csv_line(const std::vector<ValueView>& values,
               ResultsCsv::Formulas formulas = ResultsCsv::Formulas::kGetApostrophe) {
  ResultsCsv csv(formulas);
  csv.add_row(values);
  return csv.take();
}

TEST(ResultsCsvTest, TellsNullFromTheEmptyString) {
  EXPECT_EQ(csv_line({ValueView(), ValueView::of_text(""), ValueView()}), ",\"\",\n");
}

TEST(ResultsCsvTest, NoRowIsAnEmptyLine) { EXPECT_EQ(csv_line({ValueView()}), "\"\"\n"); }

TEST(ResultsCsvTest, QuotesWhatAReaderWouldSplitOrTrim) {
  EXPECT_EQ(csv_line({ValueView::of_text("a,b"), ValueView::of_text(R"("a" "b)"),
                      ValueView::of_text("a\nb"), ValueView::of_text("a;b"),
                      ValueView::of_text(" a"), ValueView::of_text("Győr")}),
            "\"a,b\",\"\"\"a\"\" \"\"b\",\"a\nb\",\"a;b\",\" a\",Győr\n");
}

TEST(ResultsCsvTest, NumbersKeepTheirTypeAndAllDigits) {
  EXPECT_EQ(
      csv_line({ValueView::of_integer(INT64_MIN), ValueView::of_real(-2),
                ValueView::of_real(0.1 + 0.2), ValueView::of_real(1e21), ValueView::of_real(5e-7),
                ValueView::of_real(-std::numeric_limits<double>::infinity())}),
      "-9223372036854775808,-2.0,0.30000000000000004,1e+21,5e-7,-Inf\n");
}

TEST(ResultsCsvTest, ABlobIsHexadecimal) {
  EXPECT_EQ(csv_line({ValueView::of_blob(BytesView("\0=\xff", 3))}), "\\x003dff\n");
}

TEST(ResultsCsvTest, AFormulaStaysTextUnlessAProgramWantsItUnchanged) {
  const std::vector row{ValueView::of_text("=1+1"), ValueView::of_text(" @a"),
                        ValueView::of_text("-1,5"), ValueView::of_text("a=b")};
  EXPECT_EQ(csv_line(row), "'=1+1,\"' @a\",\"'-1,5\",a=b\n");
  EXPECT_EQ(csv_line(row, ResultsCsv::Formulas::kStayUnchanged), "=1+1,\" @a\",\"-1,5\",a=b\n");
}

TEST(ResultsCsvTest, TheHeaderIsTextLikeAnyOther) {
  ResultsCsv csv(ResultsCsv::Formulas::kGetApostrophe);
  csv.add_header(std::vector<std::string>{"=a", "max(a, b)"});
  EXPECT_EQ(csv.take(), "'=a,\"max(a, b)\"\n");
}

}  // namespace
}  // namespace rqlite::results
