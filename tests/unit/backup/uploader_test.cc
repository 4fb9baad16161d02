#include "services/backup/uploader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <ranges>
#include <set>

#include "backup/uploader_fixture.h"
#include "common/base/date_time.h"
#include "common/base/gzip.h"
#include "services/backup/object_names.h"

namespace rqlite::backup {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::StartsWith;

TEST_F(UploaderTest, StoresWhatIsNew) {
  uploader_->check();
  EXPECT_EQ(storage_.objects["db"], "content");
  EXPECT_EQ(storage_.versions["db"], (Version{5, "c"}));
  const UploadReport report = uploader_->report();
  EXPECT_EQ(report.uploads, 1u);
  EXPECT_EQ(report.unknown_there, 1u);
  EXPECT_EQ(report.last_index, 5u);
  EXPECT_EQ(report.bytes, 7u);
  EXPECT_EQ(format_time(report.last_at), "2026-07-05T12:00:00Z");
  EXPECT_THAT(log_.lines(),
              ElementsAre("failed to get current ID from dir:/srv, file:db: there is no backup yet",
                          "completed auto upload of 7 B to dir:/srv, file:db in 0s"));
  EXPECT_THAT(*files_.list("/scratch"), IsEmpty());
}

TEST_F(UploaderTest, StoresNothingTwice) {
  uploader_->check();
  uploader_->check();
  EXPECT_EQ(uploader_->report().uploads, 1u);
  EXPECT_EQ(uploader_->report().skipped, 1u);
}

TEST_F(UploaderTest, ADeletedBackupOfAnIdleDatabaseIsMadeAgain) {
  uploader_->check();
  storage_.find_failure = Status(Code::kUnavailable, "no route");
  uploader_->check();
  EXPECT_EQ(uploader_->report().uploads, 1u) << "nobody knows that it is gone";
  EXPECT_FALSE(uploader_->report().is_failing);
  storage_.find_failure = {};
  storage_.objects.clear();
  uploader_->check();
  EXPECT_EQ(uploader_->report().uploads, 2u);
}

TEST_F(UploaderTest, AnOlderBackupThatCameLateIsReplaced) {
  uploader_->check();
  storage_.add("db", {4, "c"});
  uploader_->check();
  EXPECT_EQ(uploader_->report().uploads, 2u);
}

TEST_F(UploaderTest, AnUntouchedSystemIsNotStored) {
  database_.now.index = 0;
  uploader_->check();
  EXPECT_EQ(uploader_->report().skipped, 1u);
  EXPECT_THAT(storage_.objects, IsEmpty());
}

TEST_F(UploaderTest, OnlyTheLeaderStores) {
  database_.is_leader = false;
  uploader_->check();
  EXPECT_EQ(uploader_->report().checks, 0u);
  EXPECT_THAT(storage_.objects, IsEmpty());
}

TEST_F(UploaderTest, BackupStoredByAnEarlierRunIsNotUploadedAgain) {
  storage_.add("db", {5, "c"});
  uploader_->check();
  uploader_->check();
  EXPECT_EQ(uploader_->report().skipped_there, 2u);
  EXPECT_EQ(storage_.objects["db"], "earlier");
}

TEST_F(UploaderTest, AnotherLeaderMayHaveStoredIt) {
  uploader_->check();
  database_.is_leader = false;
  uploader_->check();
  database_.is_leader = true;
  database_.now = {7, "c"};
  storage_.add("db", database_.now);
  uploader_->check();
  EXPECT_EQ(uploader_->report().skipped_there, 1u);
  EXPECT_EQ(storage_.objects["db"], "earlier");
}

TEST_F(UploaderTest, WithStampsTheNewestBackupCounts) {
  use({.place = DirectoryConfig{"/srv", "db"}, .interval = 1min, .timestamp = true});
  storage_.add("20200101000000_db", {3, "c"});
  storage_.add("20250101000000_db", {5, "c"});
  storage_.add("db", {4, "c"});
  uploader_->check();
  EXPECT_EQ(uploader_->report().skipped_there, 1u);
  storage_.objects.clear();
  uploader_->check();
  EXPECT_EQ(uploader_->report().uploads, 1u) << "there is none";
}

TEST_F(UploaderTest, CompressesAndVacuums) {
  use({.place = DirectoryConfig{"/srv", "db"}, .interval = 1min, .vacuum = true});
  uploader_->check();
  Bytes plain;
  Gunzip gunzip([&](BytesView piece) {
    plain += piece;
    return Status();
  });
  EXPECT_TRUE(gunzip.add(storage_.objects["db"]).ok());
  EXPECT_TRUE(gunzip.finish().ok());
  EXPECT_EQ(plain, "vacuumed");
}

TEST_F(UploaderTest, KeepsTheLastOnesWithStamps) {
  storage_.objects["20200101000000_other"] = "not ours";
  use({.place = DirectoryConfig{"/srv", "db"},
       .interval = 1min,
       .timestamp = true,
       .keep = {.last = 2}});
  for (int i = 0; i < 4; i++) next();
  EXPECT_THAT(*storage_.list(),
              ElementsAre("20200101000000_other", "20260705120300_db", "20260705120400_db"));
}

TEST_F(UploaderTest, DamagedBackupIsStoredAndReportedButDisplacesNoOther) {
  use({.place = DirectoryConfig{"/srv", "db"},
       .interval = 1min,
       .timestamp = true,
       .keep = {.last = 1}});
  next();
  database_.of_check = invalid("page 9");
  next();
  EXPECT_THAT(storage_.names(), ElementsAre("20260705120100_db", "20260705120200_db"));
  EXPECT_EQ(uploader_->report().damage.text(), "page 9");
  database_.of_check = {};
  next();
  EXPECT_THAT(storage_.names(), ElementsAre("20260705120300_db"));
  EXPECT_TRUE(uploader_->report().damage.ok());
}

TEST_F(UploaderTest, BackupWhoseCheckHasNotEndedDisplacesNoOther) {
  use({.place = DirectoryConfig{"/srv", "db"},
       .interval = 1min,
       .timestamp = true,
       .keep = {.last = 1}});
  database_.of_check = {Code::kDiskFull, "the copy has ended"};
  for (int i = 0; i < 2; i++) next();
  EXPECT_EQ(storage_.names().size(), 2u);
  EXPECT_TRUE(uploader_->report().damage.ok());
}

TEST_F(UploaderTest, NothingIsDeletedAfterAFailedVerification) {
  use({.place = DirectoryConfig{"/srv", "db"},
       .interval = 1min,
       .timestamp = true,
       .keep = {.last = 1}});
  has_failed_verification_ = true;
  for (int i = 0; i < 2; i++) next();
  EXPECT_EQ(storage_.names().size(), 2u);
}

// Four backups a day, and hourly ones at the end. In June, the leader's disk damages a page. A week
// later that leader restarts, and later that month another member takes over.
TEST_F(UploaderTest, YearWithTiersDamageAndFailoverAlwaysHasASoundBackup) {
  const BackupConfig config{.place = DirectoryConfig{"/srv", "db"},
                            .interval = 1h,
                            .timestamp = true,
                            .compress = false,
                            .keep = {.hourly = 48, .daily = 30, .monthly = 12}};
  const auto at = [](const std::string& hour) { return *parse_time(hour + ":30:00Z"); };
  const auto run_until = [&](const std::string& hour, Nanos apart = 6h) {
    for (; clock_.wall_now() < at(hour); clock_.advance(apart)) {
      database_.now.index++;
      uploader_->check();
      ASSERT_TRUE(std::ranges::contains(storage_.objects | std::views::values, "content"));
    }
  };
  sleeper_.stop_at(400 * 24h);
  clock_.set_wall(at("2026-01-01T05"));
  use(config);
  run_until("2026-06-01T00");
  const std::vector<std::string> sound = storage_.names();
  database_.content = "damaged";
  database_.of_check = invalid("page 9");
  run_until("2026-06-08T00");
  use(config);
  run_until("2026-06-20T00");
  EXPECT_THAT(storage_.names(), ::testing::IsSupersetOf(sound));
  database_.content = "content";
  database_.of_check = {};
  use(config);
  run_until("2026-12-28T00");
  run_until("2027-01-01T00", 1h);

  using namespace std::chrono;
  const WallTime newest = at("2026-12-31T23");
  std::set<std::string> wanted;
  for (int i = 0; i < 48; i++) wanted.insert(with_stamp("db", newest - hours(i)));
  for (int i = 0; i < 30; i++) wanted.insert(with_stamp("db", newest - days(i)));
  for (unsigned i = 1; i <= 12; i++)
    wanted.insert(with_stamp("db", sys_days(2026y / month(i) / last) + 23h + 30min));
  EXPECT_THAT(storage_.names(), ::testing::ElementsAreArray(wanted));
}

TEST_F(UploaderTest, StampIsTheTimeOfTheDataAndNotOfTheUpload) {
  use({.place = DirectoryConfig{"/srv", "db"}, .interval = 1min, .timestamp = true});
  database_.on_copy = [this] { clock_.advance(5min); };
  uploader_->check();
  EXPECT_THAT(storage_.names(), ElementsAre("20260705120000_db"));
}

TEST_F(UploaderTest, OnlyASoundBackupThatWasStoredBecomesADailyCopy) {
  use({.place = DirectoryConfig{"/srv", "db"}, .interval = 1min, .has_daily_copies = true});
  storage_.add("db", {3, "another"});
  next();
  EXPECT_THAT(storage_.names(), ElementsAre("cluster-c_db", "db"));
  storage_.objects.clear();
  database_.of_check = invalid("page 9");
  next();
  EXPECT_THAT(storage_.names(), ElementsAre("db"));
  database_.of_check = {};
  next();
  EXPECT_THAT(storage_.names(), ElementsAre("daily-1_db", "db"));
}

TEST_F(UploaderTest, StampIsLaterThanTheLastEvenIfTheClockHasGoneBack) {
  use({.place = DirectoryConfig{"/srv", "db"}, .interval = 1min, .timestamp = true});
  storage_.add("20300101000000_db", {3, "c"});
  next();
  EXPECT_THAT(*storage_.list(), ElementsAre("20300101000000_db", "20300101000001_db"));
}

TEST_F(UploaderTest, RestoredClusterStoresNothingUntilItsFirstChange) {
  use({.place = DirectoryConfig{"/srv", "db"}, .interval = 1min, .timestamp = true});
  storage_.add("20200101000000_db", {90, "before"});
  database_.restored = Origin{{90, "before"}, Version{95, "before"}, /*is_unchanged=*/true};
  uploader_->check();
  EXPECT_EQ(uploader_->report().skipped_there, 1u);
  database_.restored->is_unchanged = false;
  next();
  EXPECT_EQ(uploader_->report().uploads, 1u);
}

TEST_F(UploaderTest, LastBackupIsMadeOnlyOfChangesAndNeedsNoStorageOtherwise) {
  EXPECT_TRUE(uploader_->back_up_last().ok());
  EXPECT_EQ(storage_.versions["db"], database_.now);
  use({.place = DirectoryConfig{"/srv", "db"}, .interval = 1min});
  storage_.find_failure = {Code::kUnavailable, "no route"};
  EXPECT_TRUE(uploader_->back_up_last().ok());
  database_.now.index++;
  EXPECT_EQ(uploader_->back_up_last().code(), Code::kUnavailable);
}

TEST_F(UploaderTest, OnlyTheNodeThatLedLastMakesTheLastBackup) {
  database_.is_leader = false;
  EXPECT_EQ(uploader_->back_up_last().code(), Code::kNoLeader);
  EXPECT_THAT(storage_.objects, IsEmpty());
  database_.was_last_leader = true;
  EXPECT_TRUE(uploader_->back_up_last().ok());
  EXPECT_EQ(storage_.versions["db"], database_.now);
}

TEST_F(UploaderTest, NewerLastBackupSatisfiesAFollowerButNotALeaderWithOldData) {
  storage_.add("db", {900, "c"});
  EXPECT_EQ(uploader_->back_up_last().code(), Code::kFailed);
  database_.is_leader = false;
  EXPECT_TRUE(uploader_->back_up_last().ok());
}

TEST_F(UploaderTest, ACopyIsTriedAgain) {
  database_.failures = 10;
  uploader_->check();
  EXPECT_EQ(uploader_->report().copies, 1u);
  EXPECT_EQ(sleeper_.elapsed(), 5s);
  database_.failures = 11;
  next();
  EXPECT_EQ(uploader_->report().failed_copies, 1u);
  EXPECT_EQ(uploader_->report().failed_uploads, 0u);
  EXPECT_TRUE(uploader_->report().is_failing);
  EXPECT_EQ(log_.lines().back(), "failed to upload to dir:/srv, file:db: readers");
}

TEST_F(UploaderTest, AFailedUploadIsTriedAtTheNextCheck) {
  storage_.failure = {Code::kUnavailable, "no route"};
  uploader_->check();
  EXPECT_EQ(uploader_->report().failed_uploads, 1u);
  EXPECT_TRUE(uploader_->report().is_failing);
  storage_.failure = {};
  uploader_->check();
  EXPECT_EQ(uploader_->report().uploads, 1u);
  EXPECT_FALSE(uploader_->report().is_failing);
}

TEST_F(UploaderTest, LeavesRoomForTheDatabase) {
  files_.set_capacity(files_.used_bytes() + (1 << 20));
  uploader_->check();
  EXPECT_EQ(uploader_->report().failed_copies, 1u);
  EXPECT_EQ(log_.lines().back(),
            "failed to upload to dir:/srv, file:db: there is no disk space for a copy of the "
            "database");
}

TEST_F(UploaderTest, IntervalCountsFromTheLastBackup) {
  const auto due_after_start = [this](std::chrono::nanoseconds age) {
    storage_.stored_at = clock_.wall_now() - age;
    use({.place = DirectoryConfig{"/srv", "db"}, .interval = 24h});
    return uploader_->watch();
  };
  EXPECT_EQ(due_after_start(0h), 0h) << "there is none";
  storage_.add("db", {4, "c"});
  EXPECT_EQ(due_after_start(23h), 1h);
  EXPECT_EQ(due_after_start(25h), 0h);
  EXPECT_EQ(due_after_start(-5h), 24h) << "the clocks differ";
  storage_.add("db", {4, "another"});
  EXPECT_EQ(due_after_start(1h), 0h) << "so that the refusal shows";
  EXPECT_EQ(uploader_->report().newest_at, std::nullopt);
}

TEST_F(UploaderTest, EachNewLeaderLooksOnceWhenItHasData) {
  database_.now.index = 0;
  EXPECT_EQ(uploader_->watch(), std::nullopt);
  database_.now.index = 5;
  EXPECT_EQ(uploader_->watch(), 0s);
  clock_.advance(1h);
  EXPECT_EQ(uploader_->watch(), std::nullopt);
  database_.is_leader = false;
  EXPECT_EQ(uploader_->watch(), std::nullopt);
  database_.is_leader = true;
  EXPECT_EQ(uploader_->watch(), 0s);
}

TEST_F(UploaderTest, NewLeaderLooksAgainAfterAnOutage) {
  storage_.find_failure = {Code::kUnavailable, "down"};
  EXPECT_EQ(uploader_->watch(), std::nullopt);
  EXPECT_TRUE(uploader_->report().is_failing);
  EXPECT_FALSE(uploader_->report().has_looked);
  storage_.find_failure = {};
  EXPECT_EQ(uploader_->watch(), std::nullopt);
  clock_.advance(Uploader::kLookAgainAfter);
  EXPECT_EQ(uploader_->watch(), 0s);
}

TEST_F(UploaderTest, OldBackupIsOverdueOnlyIfItLacksData) {
  const WallTime then = storage_.stored_at = clock_.wall_now() - 100h;
  storage_.add("db", {5, "c"});
  uploader_->check();
  EXPECT_EQ(uploader_->report().newest_at, then);
  EXPECT_EQ(uploader_->report().complete_at, clock_.wall_now());

  use({.place = DirectoryConfig{"/srv", "db"}, .interval = 1min});
  storage_.failure = {Code::kUnavailable, "down"};
  next();
  EXPECT_EQ(uploader_->report().complete_at, then);
  storage_.failure = {};
  next();
  EXPECT_EQ(uploader_->report().complete_at, clock_.wall_now());
  database_.is_leader = false;
  uploader_->check();
  EXPECT_EQ(uploader_->report().complete_at, std::nullopt);
}

TEST_F(UploaderTest, FollowerLooksOnlyWhenItExpectsANewerBackup) {
  use({.place = DirectoryConfig{"/srv", "db"}, .interval = 1h});
  database_.is_leader = false;
  storage_.stored_at = clock_.wall_now();
  storage_.add("db", {4, "c"});
  const auto looks_after = [this](std::chrono::nanoseconds time) {
    clock_.advance(time);
    EXPECT_EQ(uploader_->watch(), std::nullopt);
    return !std::exchange(storage_.asked, {}).empty();
  };
  EXPECT_TRUE(looks_after(0s));
  EXPECT_EQ(uploader_->report().newest_at, storage_.stored_at);
  EXPECT_FALSE(looks_after(59min));
  EXPECT_TRUE(looks_after(1min));
  EXPECT_FALSE(looks_after(59s));
  storage_.add("db", {5, "c"});
  EXPECT_TRUE(looks_after(1s));
  EXPECT_FALSE(looks_after(100h)) << "nothing was written";
}

TEST(NextCheckTest, LeavesOutWhatWasDueMeanwhile) {
  const TimePoint start{1h};
  EXPECT_EQ(next_check(start, 10s, start), start + 10s);
  EXPECT_EQ(next_check(start, 10s, start + 10s), start + 20s);
  EXPECT_EQ(next_check(start, 10s, start + 35s), start + 40s);
  EXPECT_EQ(next_check(start, std::chrono::nanoseconds::max(), start), TimePoint::max());
}

// With a recipient for each letter of `keys`.
BackupConfig encrypting_to(std::string_view keys) {
  BackupConfig config{.place = DirectoryConfig{"/srv", "db"}, .interval = 1min};
  for (const char key : keys) {
    config.encryption.recipients.push_back(age::Identity::from_key(Bytes(32, key))->recipient);
  }
  return config;
}

TEST_F(UploaderTest, UnchangedDataIsStoredAgainOnlyForOtherRecipients) {
  const auto uploads_for = [&](std::string_view keys) {
    use(encrypting_to(keys));
    uploader_->check();
    uploader_->check();
    return uploader_->report().uploads;
  };
  EXPECT_EQ(uploads_for(""), 1u);
  EXPECT_EQ(uploads_for("a"), 1u);
  EXPECT_EQ(uploads_for("ab"), 1u);
  EXPECT_EQ(uploads_for("ba"), 0u);
  EXPECT_EQ(uploads_for(""), 0u);
  EXPECT_THAT(storage_.objects["db"], StartsWith("age-encryption.org/v1\n"));
}

TEST_F(UploaderTest, PlainBackupFollowsAnEncryptedOneOnlyIfEncryptionIsTurnedOff) {
  BackupConfig config = encrypting_to("");
  config.timestamp = true;
  storage_.add("20200101000000_db", {3, "c", {"recipients", "checksum"}});
  use(config);
  next();
  EXPECT_EQ(storage_.objects.size(), 1u);
  EXPECT_TRUE(uploader_->report().is_failing);
  config.encryption = *Encryption::parse("none");
  use(config);
  next();
  EXPECT_EQ(storage_.objects.size(), 2u);
}

TEST_F(UploaderTest, EncryptedBackupThatCameDuringTheCopyIsNotReplacedByAPlainOne) {
  database_.on_copy = [&] { storage_.add("db", {3, "c", {"recipients", "checksum"}}); };
  uploader_->check();
  EXPECT_EQ(storage_.objects["db"], "earlier");
}

TEST_F(UploaderTest, KeepCountsPlainAndEncryptedBackupsAlike) {
  BackupConfig config = encrypting_to("a");
  config.timestamp = true;
  config.keep.last = 2;
  use(config);
  storage_.add("20200101000000_db", {2, "c"});
  storage_.add("20210101000000_db", {3, "c"});
  next();
  EXPECT_THAT(storage_.names(), ElementsAre("20210101000000_db", "20260705120100_db"));
}

}  // namespace
}  // namespace rqlite::backup
