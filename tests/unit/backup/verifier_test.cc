#include "services/backup/verifier.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "backup/fake_storage.h"
#include "common/base/gzip.h"
#include "fakes/captured_log.h"
#include "fakes/fake_clock.h"
#include "fakes/fake_sleeper.h"
#include "fakes/sim_file_system.h"

namespace rqlite::backup {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class VerifierTest : public ::testing::Test {
 protected:
  VerifierTest() {
    EXPECT_TRUE(files_.make_directories("/scratch").ok());
    storage_.add("db", {5, "c"});
    sleeper_.stop_at(48h);
  }

  // The outcome of the last verification: "ok", the error, or "none".
  std::string outcome() {
    verifier_.check();
    const std::optional<Verification> last = verifier_.last();
    if (!last) return "none";
    return last->outcome.ok() ? "ok" : last->outcome.text();
  }

  CapturedLog log_;
  SimFileSystem files_;
  FakeClock clock_;
  FakeSleeper sleeper_{clock_};
  FakeDatabase database_;
  FakeStorage storage_;
  Verifier verifier_{
      {.place = DirectoryConfig{"/srv", "db"}, .interval = 1min},
      {database_, storage_, {files_, clock_, sleeper_}, [] { return "/scratch/1"; }}};
};

TEST_F(VerifierTest, RestoresTheLastBackupOnceADay) {
  EXPECT_EQ(outcome(), "ok");
  EXPECT_EQ(database_.checked, "/scratch/1");
  EXPECT_THAT(*files_.list("/scratch"), IsEmpty());
  EXPECT_THAT(log_.lines(),
              ElementsAre("verified the backup db in dir:/srv, file:db in 0s: a restore works"));
  database_.of_copy = {Code::kInvalid, "invalid SQLite data: damaged"};
  clock_.advance(23h);
  EXPECT_EQ(outcome(), "ok");
  clock_.advance(1h);
  EXPECT_EQ(outcome(), "invalid SQLite data: damaged");
  EXPECT_THAT(log_.lines(), ElementsAre("WARNING: the backup db in dir:/srv, file:db cannot be "
                                        "restored: invalid SQLite data: damaged"));
}

TEST_F(VerifierTest, NoticesADamagedArchive) {
  Bytes packed;
  Gzip gzip;
  gzip.add("content", packed);
  gzip.finish(packed);
  packed.pop_back();
  storage_.objects["db"] = packed;
  EXPECT_EQ(outcome(), "unexpected EOF");
  EXPECT_EQ(database_.checked, "");
}

TEST_F(VerifierTest, ABrokenConnectionSaysNothingAboutTheBackup) {
  storage_.failure = {Code::kUnavailable, "the connection broke"};
  EXPECT_EQ(outcome(), "none");
  storage_.failure = {};
  EXPECT_EQ(outcome(), "none") << "it waits for an hour";
  clock_.advance(1h);
  EXPECT_EQ(outcome(), "ok");
}

TEST_F(VerifierTest, LeavesRoomForTheDatabase) {
  files_.set_capacity(files_.used_bytes() + (1 << 20));
  EXPECT_EQ(outcome(), "none");
  EXPECT_THAT(log_.lines(),
              ElementsAre("cannot verify the backup db in dir:/srv, file:db now: there "
                          "is no disk space for a copy of the database"));
}

TEST_F(VerifierTest, WaitsForABackupAndForTheLead) {
  storage_.objects.clear();
  EXPECT_EQ(outcome(), "none");
  storage_.add("db", {5, "c"});
  database_.is_leader = false;
  EXPECT_EQ(outcome(), "none");
  database_.is_leader = true;
  EXPECT_EQ(outcome(), "ok");
}

TEST_F(VerifierTest, BackupAfterAnUnusableOneIsVerifiedAtOnce) {
  database_.of_copy = {Code::kInvalid, "corrupt"};
  EXPECT_EQ(outcome(), "corrupt");
  database_.of_copy = {};
  EXPECT_EQ(outcome(), "corrupt") << "it is still the same backup";
  storage_.add("db", {6, "c"});
  EXPECT_EQ(outcome(), "ok");
}

TEST_F(VerifierTest, FormerLeaderForgetsAnUnusableBackupUntilItLeadsAgain) {
  database_.of_copy = {Code::kInvalid, "corrupt"};
  EXPECT_EQ(outcome(), "corrupt");
  verifier_.watch();
  EXPECT_EQ(outcome(), "corrupt");
  database_.is_leader = false;
  verifier_.watch();
  EXPECT_EQ(outcome(), "none");
  database_.is_leader = true;
  EXPECT_EQ(outcome(), "corrupt");
}

TEST_F(VerifierTest, WithoutAPrivateKeyItComparesTheChecksumAndSaysSo) {
  const Seal seal{"recipients", "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"};
  storage_.add("db", {5, "c", seal}, "abc");
  EXPECT_EQ(outcome(), "ok");
  EXPECT_THAT(verifier_.last()->text(), ::testing::HasSubstr("a restore was not tried"));
  EXPECT_EQ(database_.checked, "");
  storage_.objects["db"] = "ab";
  clock_.advance(24h);
  EXPECT_EQ(outcome(), "the encrypted file is truncated or altered: its checksum does not match");
}

}  // namespace
}  // namespace rqlite::backup
