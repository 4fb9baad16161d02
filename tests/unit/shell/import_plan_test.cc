#include "tools/shell/import_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tools/shell/insert_batch.h"

namespace rqlite::shell {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Rows = std::vector<std::vector<std::string>>;

const std::vector<TableColumn> kPeople{{.name = "name"}, {.name = "zip"}, {.name = "age"}};

csv::Survey survey_of(const Rows& rows) {
  csv::Survey survey;
  survey.first_rows = rows;
  for (const auto& row : rows) survey.usual_fields = std::max(survey.usual_fields, row.size());
  return survey;
}

// Where the fields go, such as "a,b from row 1", or why they cannot.
std::string planned(const Rows& rows, const std::string& arguments = "",
                    const std::vector<TableColumn>& table = kPeople) {
  const Result<ImportPlan> plan =
      plan_import(survey_of(rows), *ImportArguments::parse(arguments + " file people"), table);
  if (!plan.ok()) return plan.error().text();
  std::string text =
      columns_argument(plan->columns()) + " from row " + std::to_string(plan->first_row);
  for (const std::string& note : plan->notes) text += "; " + note;
  return text;
}

TEST(ImportPlanTest, ArgumentsMayBeQuotedAndHaveOptions) {
  const Result<ImportArguments> arguments = ImportArguments::parse(
      "--separator tab 'my file.csv' --skip 2 --encoding utf-8 --null '' --null NA --decimal , "
      "--columns 'a, -,\"b,c\",\"-\"' --no-header \"my table\"");
  ASSERT_TRUE(arguments.ok()) << arguments.status().text();
  EXPECT_EQ(arguments->file, "my file.csv");
  EXPECT_EQ(arguments->table, "my table");
  EXPECT_EQ(arguments->rows_to_skip, 2u);
  EXPECT_EQ(arguments->known.separator, '\t');
  EXPECT_EQ(arguments->known.encoding, csv::Encoding::kUtf8);
  EXPECT_THAT(arguments->columns, ElementsAre("a", "", "b,c", "-"));
  EXPECT_EQ(arguments->to_go_on(7, arguments->columns),
            "--skip 7 --no-header --columns 'a,-,\"b,c\",\"-\"' --separator tab --encoding UTF-8 "
            "--null '' --null NA --decimal , 'my file.csv' 'my table'");
}

TEST(ImportPlanTest, WrongArgumentsAreNamed) {
  const auto error = [](const char* text) { return ImportArguments::parse(text).status().text(); };
  EXPECT_EQ(error("a.csv"), "please specify a file to import and a table");
  EXPECT_TRUE(error("--nope a.csv t").starts_with("unknown option --nope. Use --separator X, "));
  EXPECT_EQ(error("--skip x a.csv t"), "invalid number of rows to skip: x");
  EXPECT_EQ(error("--separator ab a t"),
            "invalid separator 'ab'. Use one character, 'tab' or 'none'");
  EXPECT_EQ(error("a.csv t --skip"), "--skip needs a value");
}

TEST(ImportPlanTest, ANewTableTakesItsNamesFromTheHeader) {
  EXPECT_EQ(planned({{"id", " a ", "", "A"}, {"1", "2", "3", "4"}}, "", {}),
            "id,a,column3,A_2 from row 1; column 3, \"\" in the header, is called \"column3\"; "
            "column 4, \"A\" in the header, is called \"A_2\"");
  EXPECT_EQ(planned({{"Sales"}, {"id", "sum", ""}, {"1", "2", ""}}, "", {}),
            "id,sum from row 2; row 2 is the header; the rows before it are left out");
  EXPECT_EQ(planned({}, "", {}), "the file is empty");
  EXPECT_EQ(planned({{""}}, "", {}), "there is no row with the names of the columns");
}

TEST(ImportPlanTest, ANewTableIsNotNamedAfterData) {
  const Rows data{{"1", "Ann"}, {"2", "Ben"}};
  EXPECT_EQ(
      planned(data, "", {}),
      "row 1 is \"1\", \"Ann\". Are these the names of the columns? Use --header if they are, "
      "and --no-header if they are values");
  EXPECT_EQ(planned(data, "--header", {}), "1,Ann from row 1");
  EXPECT_EQ(planned(data, "--no-header", {}), "column1,column2 from row 0");
  EXPECT_EQ(planned(data, "--columns id,-", {}), "id,- from row 0");
}

TEST(ImportPlanTest, NamesInTheHeaderDecide) {
  EXPECT_EQ(planned({{"ZIP", "name"}, {"1", "a"}}), "zip,name from row 1; row 1 is the header");
  EXPECT_EQ(planned({{"zip", "name", "mail"}, {"1", "a", "b"}}),
            "row 1 is the header, but people has no column \"mail\". To leave it out: --columns "
            "zip,name,-. If the row is data: --no-header");
  EXPECT_EQ(planned({{"Z-I P", "name"}, {"1", "a"}}), "zip,name from row 1; row 1 is the header");
  EXPECT_EQ(planned({{"Name", "PLZ"}, {"a", "1"}}, "--columns name,zip"),
            "name,zip from row 1; row 1 is the header");
  EXPECT_EQ(
      planned({{"Vorname", "PLZ"}, {"a", "1"}}),
      "row 1 is the header, but people has no column \"Vorname\", \"PLZ\". To say which columns "
      "to fill: --columns name,zip. If the row is data: --no-header");
}

TEST(ImportPlanTest, DataGoesToTheColumnsInTheirOrder) {
  EXPECT_EQ(planned({{"a", "1", "5"}}), "name,zip,age from row 0");
  EXPECT_EQ(planned({{"a", "x", "y"}, {"b", "x", "y"}}),
            "name,zip,age from row 0; row 1 is taken for data; --header says that it has names");
  EXPECT_EQ(planned({{"Ann", "x", "1984"}, {"b", "x", "1985"}}), "name,zip,age from row 0");
  EXPECT_EQ(planned({{"Vorname", "", ""}, {"b", "x", "y"}}, "--skip 1"), "name,zip,age from row 1");
  EXPECT_EQ(planned({{"zip", "x", "y"}, {"b", "x", "y"}}, "--no-header"),
            "name,zip,age from row 0");
  EXPECT_EQ(planned({{"a", "1", "5", "6"}, {"b", "1", "5", "6"}}),
            "most rows have 4 fields, for 3 columns. To say which columns to fill: --columns "
            "name,zip,age,-");
}

TEST(ImportPlanTest, ColumnsThatTheTableComputesAreLeftOut) {
  const std::vector<TableColumn> table{
      {.name = "a"}, {.name = "twice", .is_generated = true}, {.name = "b"}};
  EXPECT_EQ(
      planned({{"a", "twice", "b"}, {"1", "2", "x"}}, "", table),
      "a,-,b from row 1; the table computes \"twice\" itself; the values of the file are left "
      "out; row 1 is the header");
  EXPECT_EQ(planned({{"1", "2", "x"}}, "", table),
            "a,-,b from row 0; the table computes \"twice\" itself; field 2 is left out");
  EXPECT_EQ(planned({{"1", "x"}}, "", table), "a,b from row 0");
  EXPECT_EQ(planned({{"1", "x"}}, "--columns a,twice", table),
            "people computes the column \"twice\" itself. Leave it out: --columns a,-");
}

TEST(ImportPlanTest, ASecondImportFindsTheNamesThatTheFirstOneMade) {
  const Rows rows{{"a", "a", ""}, {"x", "2", "3"}};
  EXPECT_EQ(planned(rows, "", {{.name = "a"}, {.name = "a_2"}, {.name = "column3"}}),
            "a,a_2,column3 from row 1; row 1 is the header");
}

TEST(ImportPlanTest, SkippedRowsAreNotLookedAt) {
  csv::Survey survey = survey_of({{"sep=", ""}, {"x", "y"}, {"a", "b"}, {"1", "2"}});
  survey.declares_separator = true;
  ImportArguments arguments{.rows_to_skip = 1};
  EXPECT_THAT(plan_import(survey, arguments, {})->columns(), ElementsAre("a", "b"));
  arguments.rows_to_skip = 2;
  EXPECT_EQ(plan_import(survey, arguments, {{.name = "a"}, {.name = "b"}})->first_row, 3u);
}

TEST(ImportPlanTest, EncodingAndSeparatorAreReported) {
  csv::Survey survey = survey_of({{"a"}, {"b"}});
  survey.encoding = csv::Encoding::kWindows1252;
  survey.separator = csv::RowReader::kNoSeparator;
  EXPECT_THAT(plan_import(survey, {}, {})->notes,
              ElementsAre("the encoding is Windows-1252",
                          "the file has a single column; --separator , splits it at its commas"));
}

TEST(ImportPlanTest, TheTypeOfAColumnSaysWhatItIsFor) {
  const auto kind = [](const char* type) { return TableColumn{.type = type}.kind(); };
  EXPECT_EQ(kind("BIGINT"), csv::ValueKind::kWholeNumber);
  for (const char* type : {"real", "DOUBLE PRECISION", "DECIMAL(10,2)"}) {
    EXPECT_EQ(kind(type), csv::ValueKind::kNumber) << type;
  }
  for (const char* type : {"", "TEXT", "VARCHAR(10)", "BLOB", "STRING"}) {
    EXPECT_EQ(kind(type), csv::ValueKind::kAny) << type;
  }
  EXPECT_EQ(kind("DateTime"), csv::ValueKind::kDate);
  EXPECT_EQ(kind("BOOLEAN"), csv::ValueKind::kBoolean);
}

TEST(ImportPlanTest, AnOptionIsNamedForValuesOfAnotherKind) {
  const auto number = [](const char* text) {
    return advice_on_text(text, csv::ValueKind::kNumber);
  };
  EXPECT_EQ(number("1,5"), "; --decimal , reads it as 1.5");
  EXPECT_EQ(number("1,234"), "; --decimal , reads it as 1.234, and --decimal . as 1234");
  EXPECT_EQ(number("NULL"), "; --null NULL stores NULL instead");
  EXPECT_EQ(number(""), "; --null '' stores NULL instead");
  EXPECT_EQ(number("five"), "");
  EXPECT_EQ(advice_on_text("31/12/2024", csv::ValueKind::kDate),
            "; --dates dmy reads it as 2024-12-31");
  EXPECT_EQ(advice_on_text("5/1/2024", csv::ValueKind::kDate),
            "; --dates dmy reads it as 2024-01-05, and --dates mdy as 2024-05-01");
}

TEST(InsertBatchTest, EachRowIsAStatementWithItsValues) {
  InsertBatch batch("a\"b", {"x", "y"});
  batch.add_row(2);
  batch.add_value("1");
  batch.add_value("say \"hi\"");
  batch.mark_value("say \"hi\"");
  batch.add_row(4);
  batch.add_value("1");
  batch.add_value({});
  EXPECT_THAT(batch.lines(), ElementsAre(2, 4));
  ASSERT_EQ(batch.marks().size(), 1u);
  EXPECT_EQ(batch.marks().front().row, 0u);
  EXPECT_EQ(batch.marks().front().column, 1u);
  const std::string insert = R"x(["INSERT INTO \"a\"\"b\"(\"x\",\"y\") VALUES(?,?)",)x";
  EXPECT_EQ(batch.take_body(), "[" + insert + R"("1","say \"hi\""],)" + insert + "\"1\",null]]");
  batch.clear();
  EXPECT_EQ(batch.rows(), 0u);
  EXPECT_THAT(batch.marks(), IsEmpty());
}

}  // namespace
}  // namespace rqlite::shell
