#include "tools/terminal/history.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <sstream>

namespace rqlite::terminal {
namespace {

using ::testing::ElementsAre;

class HistoryTest : public ::testing::Test {
 protected:
  ~HistoryTest() override { std::filesystem::remove(path_); }
  [[nodiscard]] std::string saved() const {
    std::ostringstream text;
    text << std::ifstream(path_).rdbuf();
    return text.str();
  }

  const std::string path_ = ::testing::TempDir() + "rqlite_history_test";
};

TEST_F(HistoryTest, FileThatOthersCanReadBecomesPrivate) {
  std::ofstream(path_) << "a\n";
  std::filesystem::permissions(path_, std::filesystem::perms(0755));
  History(path_, 2).save();
  EXPECT_EQ(saved(), "a\n");
  EXPECT_EQ(std::filesystem::status(path_).permissions(), std::filesystem::perms(0600));
}

TEST_F(HistoryTest, KeepsTheLastEntriesWithoutRepetitions) {
  History history(path_, 2);
  for (const char* line : {"a", "b", "b", "", "c", "b"}) history.add(line);
  history.save();
  EXPECT_EQ(saved(), "c\nb\n");
  EXPECT_EQ(std::filesystem::status(path_).permissions(), std::filesystem::perms(0600));
  EXPECT_THAT(History(path_, 2).entries(), ElementsAre("c", "b"));
}

TEST_F(HistoryTest, WithoutALimitThereIsNoFile) {
  std::ofstream(path_) << "a\n";
  History(path_, 0).save();
  EXPECT_FALSE(std::filesystem::exists(path_));
  History("", 5).save();
}

TEST_F(HistoryTest, TheLimitIsANumber) {
  EXPECT_EQ(History::limit_of(nullptr), 100u);
  EXPECT_EQ(History::limit_of("7"), 7u);
  EXPECT_EQ(History::limit_of("-1"), 0u);
  EXPECT_EQ(History::limit_of("many"), 100u);
}

TEST_F(HistoryTest, ASearchFindsEntriesWithTheTypedStart) {
  History history("", 10);
  for (const char* line : {"SELECT 1", "INSERT", "SELECT 2", ".tables"}) history.add(line);
  HistorySearch search(history);
  EXPECT_EQ(search.previous("SEL"), "SELECT 2");
  EXPECT_EQ(search.previous("SELECT 2"), "SELECT 1");
  EXPECT_EQ(search.previous("SELECT 1"), std::nullopt);
  EXPECT_EQ(search.next("SELECT 1"), "SELECT 2");
  EXPECT_EQ(search.next("SELECT 2"), "SEL");
  EXPECT_EQ(search.next("SEL"), std::nullopt);
  EXPECT_EQ(search.previous(""), ".tables") << "another text begins another search";
}

}  // namespace
}  // namespace rqlite::terminal
