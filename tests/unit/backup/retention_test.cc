#include "services/backup/retention.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "backup/fake_storage.h"
#include "fakes/captured_log.h"

namespace rqlite::backup {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Keeps two backups of the cluster "c", which has seen entry 9.
class RetentionTest : public ::testing::Test {
 protected:
  static std::string of_day(int day) { return "2026010" + std::to_string(day) + "000000_db"; }
  Status store(int day) {
    storage_.add(of_day(day), {9, "c"});
    return retention_.delete_outdated(of_day(day), {"c", 9, 9, {{0, "former"}}, "given up"})
        .status();
  }
  std::string days() {
    std::string days;
    for (const std::string& name : storage_.names()) days += name[7];
    return days;
  }

  CapturedLog log_;
  FakeStorage storage_;
  Retention retention_{storage_, "db", {.last = 2}};
};

TEST_F(RetentionTest, CountsAndDeletesOnlyBackupsOfItsCluster) {
  storage_.add(of_day(1), {1, "c"});
  storage_.add(of_day(2), {2, "c"});
  storage_.add(of_day(3), {1, "another"});
  storage_.add(of_day(4), {1, ""});
  storage_.add(of_day(5), {1, "former"});
  storage_.add(of_day(6), {1, "given up"});
  storage_.add(of_day(7), {10, "c"});
  EXPECT_TRUE(store(8).ok());
  EXPECT_EQ(days(), "2345678");
  EXPECT_TRUE(store(9).ok());
  EXPECT_EQ(days(), "3456789");
}

TEST_F(RetentionTest, DeletesNothingThatItCannotLookUp) {
  for (const int day : {1, 2}) EXPECT_TRUE(store(day).ok());
  storage_.find_failure = {Code::kUnavailable, "down"};
  EXPECT_EQ(store(3).text(), "down");
  EXPECT_EQ(days(), "123");
}

TEST_F(RetentionTest, LooksAgainBeforeItDeletes) {
  for (const int day : {1, 2}) EXPECT_TRUE(store(day).ok());
  storage_.add(of_day(1), {1, "another"});
  EXPECT_TRUE(store(3).ok());
  EXPECT_EQ(days(), "123");
}

TEST_F(RetentionTest, AsksAndLogsOnceForABackupThatStays) {
  storage_.add(of_day(1), {1, "another"});
  EXPECT_TRUE(store(2).ok());
  EXPECT_THAT(
      log_.lines(),
      ElementsAre("keeping the backup 20260101000000_db: it does not have the ID of this cluster"));
  storage_.asked.clear();
  EXPECT_TRUE(store(3).ok());
  EXPECT_THAT(storage_.asked, ElementsAre(of_day(3)));
  EXPECT_THAT(log_.lines(), IsEmpty());
}

TEST_F(RetentionTest, WarnsIfTheNewBackupIsNotListed) {
  EXPECT_TRUE(retention_.delete_outdated(of_day(1), {"c", 9, 9, {}, ""}).ok());
  EXPECT_THAT(log_.lines(), ElementsAre(::testing::HasSubstr("does not list the new backup")));
}

TEST_F(RetentionTest, AsksForNoBackupBeforeTheRestoredOne) {
  for (const int day : {1, 2, 3}) storage_.add(of_day(day), {5, std::to_string(day)});
  storage_.add(of_day(4), {9, "c"});
  EXPECT_TRUE(retention_.delete_outdated(of_day(4), {"c", 9, 9, {{5, "3"}}, ""}).ok());
  EXPECT_THAT(storage_.asked, ElementsAre(of_day(4), of_day(3)));
}

TEST_F(RetentionTest, NamesTheBackupsThatStayWithoutWritesButNoSparedOne) {
  storage_.add(of_day(1), {1, "forked"});
  for (const int day : {2, 3, 4}) storage_.add(of_day(day), {5, "c"});
  Retention retention(storage_, "db", {.last = 2, .daily = 4}, /*with_predecessors=*/true);
  EXPECT_THAT(*retention.delete_outdated(of_day(4), {"c", 9, 9, {}, ""}, {of_day(1)}),
              ElementsAre(of_day(2)));
  EXPECT_EQ(days(), "1234");
}

TEST_F(RetentionTest, PredecessorsAreEarlierAndNameTheirCluster) {
  storage_.add(of_day(1), {1, ""});
  for (const int day : {2, 3, 4, 6, 7}) storage_.add(of_day(day), {5, std::to_string(day)});
  storage_.add(of_day(5), {9, "c"});
  Retention retention(storage_, "db", {.last = 2}, /*with_predecessors=*/true);
  EXPECT_TRUE(retention.delete_outdated(of_day(5), {"c", 9, 9, {{5, "4"}}, ""}).ok());
  EXPECT_EQ(days(), "14567");
}

}  // namespace
}  // namespace rqlite::backup
