#include "services/archive/archiver.h"

#include <random>

#include "archive/archive_fixture.h"

namespace rqlite::archive {
namespace {

using ArchiverTest = ArchiveFixture;

TEST_F(ArchiverTest, StoresNothingBeforeTheFirstBackup) {
  EXPECT_EQ(archive("a"), "");
  EXPECT_THAT(leader_->backup_reason(0s), HasSubstr("no backup"));
  back_up("A");
  archive("b");
  EXPECT_EQ(leader_->backup_reason(0s), "");
  EXPECT_EQ(restored(), "Ab");
}

TEST_F(ArchiverTest, BackupFromBeforeHistoryBeganRestoresAloneUntilTheNextOne) {
  const BackupState state{history_.last(), history_.now()};
  history_.erase();
  const std::string name = backup::with_stamp(bucket_.name(), clock_.wall_now());
  EXPECT_THAT(leader_->add_base(state, name, "").status().text(), HasSubstr("before history"));
  storage_.add(name, {state.index, database_.now.cluster}, "first");
  leader_->on_backup(std::nullopt, 0s);
  archive("a");
  EXPECT_EQ(restored(), "first");
  EXPECT_EQ(leader_->backup_reason(0s), "it has no backup to begin with");
  back_up("second");
  archive("b");
  EXPECT_EQ(restored(), "secondb");
}

TEST_F(ArchiverTest, SendsNoRequestWhileIdle) {
  back_up("");
  archive("a");
  clock_.advance(Archiver::kListEvery);
  upload();
  storage_.failure = storage_.list_failure = invalid("asked");
  history_.skip();
  clock_.advance(24h);
  upload();
}

TEST_F(ArchiverTest, NewLeaderContinuesWithoutBackup) {
  back_up("");
  archive("a");
  history_.write("b");
  elect();
  archive("c");
  EXPECT_EQ(leader_->backup_reason(0s), "");
  EXPECT_EQ(restored(), "abc");
}

TEST_F(ArchiverTest, CatchesUpInSegmentsOfBoundedSize) {
  back_up("");
  storage_.failure = {Code::kUnavailable, "down"};
  std::mt19937_64 random(1);
  std::string noise;
  while (noise.size() < Archiver::kSegmentBytes) append_number(noise, random());
  history_.write(noise);
  history_.write("b");
  EXPECT_THAT(leader_->upload().text(), HasSubstr("down"));
  storage_.failure = {};
  upload();
  EXPECT_EQ(bucket_.segments("c", 0)->size(), 2U);
  EXPECT_TRUE(restored() == noise + "b");
}

TEST_F(ArchiverTest, LoadNeedsBackupAndKeepsEarlierStates) {
  back_up("");
  history_.write("a");
  history_.skip();
  const Goal time = this_time();
  const Goal write = this_write();
  history_.load();
  archive("b");
  elect();
  upload();
  EXPECT_THAT(leader_->backup_reason(0s), HasSubstr("a load or a gap"));
  EXPECT_EQ(restored(), "a");
  EXPECT_THAT(warnings(), ElementsAre(HasSubstr("a load replaced the database")));
  EXPECT_THAT(restored(this_write()), HasSubstr("a load replaced the database"));
  back_up("B");
  archive("c");
  EXPECT_EQ(leader_->backup_reason(0s), "");
  EXPECT_EQ(restored(), "Bc");
  EXPECT_EQ(restored(time), "a");
  EXPECT_EQ(restored(write), "a");
}

TEST_F(ArchiverTest, ErasedWritesAreAGap) {
  back_up("");
  history_.write("a");
  history_.erase();
  upload();
  EXPECT_FALSE(leader_->is_restorable());
  EXPECT_THAT(warnings(), ElementsAre(HasSubstr("gap from entry 3 to 4")));
  storage_.add("p/20990101000000_db", {history_.last(), "c"}, "without a base");
  EXPECT_EQ(restored(), "without a base");
}

TEST_F(ArchiverTest, CorruptLocalHistoryIsAGap) {
  back_up("");
  history_.write("a");
  history_.contents.begin()->second.back() ^= 1;
  upload();
  EXPECT_THAT(leader_->backup_reason(0s), HasSubstr("gap"));
}

TEST_F(ArchiverTest, LostObjectNeedsBackup) {
  back_up("");
  storage_.objects.erase(archive("a"));
  archive("b");
  clock_.advance(Archiver::kListEvery);
  upload();
  EXPECT_THAT(leader_->backup_reason(0s), HasSubstr("gap"));
}

TEST_F(ArchiverTest, NewLevelExtensionOrLongReplayNeedsBackup) {
  back_up("");
  EXPECT_EQ(leader_->backup_reason(Archiver::kApplyTimeMax - 1s), "");
  EXPECT_THAT(leader_->backup_reason(Archiver::kApplyTimeMax), HasSubstr("replay"));
  history_.intervals.back().base.level++;
  upload();
  EXPECT_THAT(leader_->backup_reason(0s), HasSubstr("has changed"));
  EXPECT_TRUE(leader_->is_restorable());
  back_up("");
  EXPECT_EQ(leader_->backup_reason(0s), "");
  history_.intervals.back().base.engine.extensions = {"0 x.so"};
  elect();
  upload();
  EXPECT_THAT(leader_->backup_reason(0s), HasSubstr("has changed"));
  EXPECT_FALSE(leader_->is_restorable());
  EXPECT_EQ(leader_->upload_as_follower().code(), Code::kNoLeader);
}

TEST_F(ArchiverTest, FollowerWaitsForABackupOnlyIfItsOwnEngineHasChanged) {
  back_up("");
  archive("a");
  history::Interval earlier = history_.intervals.back();
  history_.intervals.back().base.engine.sqlite = "another";
  elect();
  EXPECT_EQ(leader_->upload_as_follower().text(), "");
  history_.intervals.insert(history_.intervals.begin(), earlier);
  elect();
  EXPECT_EQ(leader_->upload_as_follower().code(), Code::kNoLeader);
}

TEST_F(ArchiverTest, RequestsThatChangeNothingWaitForAChange) {
  back_up("");
  const std::string newest = archive("a");
  history_.write("-", /*is_void=*/true);
  EXPECT_EQ(upload(), newest);
  archive("b");
  EXPECT_EQ(restored(), "a-b");

  history_.write("-", /*is_void=*/true);
  clock_.advance(Archiver::kIdleUploadEvery);
  upload();
  EXPECT_EQ(restored(), "a-b-");
  EXPECT_EQ(bucket_.segments("c", history_.last())->back().unix_milliseconds, Object::kUnchanged);
}

TEST_F(ArchiverTest, OldCopyStoresNothingUntilTheFolderIsGone) {
  back_up("");
  archive("a");
  const std::string foreign = archive_in_clone("x");
  const auto before = storage_.objects;
  elect();
  for (int i = 0; i < 4; i++) {
    EXPECT_THAT(leader_->upload().text(), HasSubstr("forked: " + foreign));
    history_.write("b");
  }
  history_.erase();
  EXPECT_FALSE(leader_->add_base({history_.last()}, "p/20300101000000_db", "").ok());
  EXPECT_EQ(storage_.objects, before);
  storage_.objects.clear();
  upload();
  EXPECT_FALSE(leader_->is_forked());
}

TEST_F(ArchiverTest, NoticesCloneThatIsBehind) {
  back_up("");
  archive("a");
  const std::string foreign = archive_in_clone("x");
  for (int i = 0; i < 4; i++) archive("b");
  clock_.advance(Archiver::kListEvery);
  EXPECT_THAT(leader_->upload().text(), HasSubstr("forked: " + foreign));
}

TEST_F(ArchiverTest, LeaderNeedsOnlyThePublicKeyButDoesNeedThat) {
  const age::Identity key = *age::Identity::from_key(Bytes(32, 'k'));
  elect({{key.recipient}});
  storage_.versions[bucket_.backup_of(back_up(""))].seal.recipients = "some";
  archive("a");
  elect();
  EXPECT_THAT(leader_->upload().text(), HasSubstr("no -auto-backup-recipient"));
  elect({{key.recipient}});
  archive("b");
  EXPECT_THAT(restored(), HasSubstr("encrypted"));
  identities_ = [&] { return std::vector{key}; };
  EXPECT_EQ(restored(), "ab");
}

TEST_F(ArchiverTest, FollowerAddsWritesWithoutQuorumButNeverAGap) {
  back_up("");
  archive("a");
  elect();
  database_.is_leader = false;
  database_.of_confirmation = {Code::kNotLeader, "no quorum"};
  history_.write("b");
  database_.now.index = history_.last();
  EXPECT_EQ(leader_->upload_as_follower().text(), "");
  history_.load();
  database_.now.index = history_.last();
  EXPECT_THAT(leader_->upload_as_follower().text(), HasSubstr("needs a new backup"));
  EXPECT_EQ(restored(), "ab");
}

TEST_F(ArchiverTest, FollowerDoesNotContinueAClone) {
  back_up("");
  archive_in_clone("x");
  for (int i = 0; i < 4; i++) history_.write("b");
  database_.now.index = history_.last();
  EXPECT_THAT(leader_->upload_as_follower().text(), HasSubstr("forked"));
}

}  // namespace
}  // namespace rqlite::archive
