#include "tools/csv/header.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace rqlite::csv {
namespace {

using Rows = std::vector<std::vector<std::string>>;

// The row that may be the header, and what it looks like.
std::string header_of(const Rows& rows, std::size_t usual_fields) {
  Survey survey;
  survey.first_rows = rows;
  survey.usual_fields = usual_fields;
  const HeaderCandidate header = find_header(survey, 0);
  switch (header.kind) {
    case HeaderCandidate::Kind::kNames:
      return std::to_string(header.row) + " names";
    case HeaderCandidate::Kind::kUnclear:
      return std::to_string(header.row) + " unclear";
    case HeaderCandidate::Kind::kData:
      return std::to_string(header.row) + " data";
  }
  return "";
}

TEST(HeaderTest, TextsAboveNumbersAreNames) {
  EXPECT_EQ(header_of({{"id", "name"}, {"1", "Ann"}, {"", "Ben"}}, 2), "0 names");
  EXPECT_EQ(header_of({{"day", "price"}, {"2024-01-05", "1,5"}}, 2), "0 names");
  EXPECT_EQ(header_of({{"name", "city"}, {"Ann", "Paris"}}, 2), "0 unclear");
  EXPECT_EQ(header_of({{"Ann", "N/A"}, {"Ben", "5"}}, 2), "0 unclear");
  EXPECT_EQ(header_of({{"country", "2019", "2020"}, {"DE", "83.1", "83.2"}}, 3), "0 unclear");
}

TEST(HeaderTest, NumbersThatAreNoNamesAreData) {
  EXPECT_EQ(header_of({{"1", "Ann"}, {"2", "Ben"}}, 2), "0 data");
  EXPECT_EQ(header_of({{"Ann", "1.5"}, {"Ben", "2"}}, 2), "0 data");
}

TEST(HeaderTest, TitlesAndBlankRowsAreAboveTheHeader) {
  EXPECT_EQ(header_of({{"Sales"}, {""}, {"North", "", ""}, {"id", "sum", "x"}, {"1", "2", "3"}}, 3),
            "3 names");
  EXPECT_EQ(header_of({{"Person", "", "Score"}, {"id", "name", "sum"}, {"1", "Ann", "3"}}, 3),
            "1 names");
  EXPECT_EQ(header_of({{"Account", "123"},
                       {"From", "2024-01-01"},
                       {""},
                       {"day", "payee", "sum"},
                       {"2024-01-05", "Ann", "3"}},
                      3),
            "3 names");
  EXPECT_EQ(header_of({{"Account", "123"}, {"a", "b", "c", "d"}, {"1", "2", "3", "4"}}, 4),
            "1 names");
  EXPECT_EQ(header_of({{"a", "b"}, {"1", "2", "3"}, {"1", "2", "3"}}, 3), "0 names");
  EXPECT_EQ(header_of({{""}}, 0), "1 unclear");
}

}  // namespace
}  // namespace rqlite::csv
