#include "services/backup/restore.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <utility>

#include "common/base/gzip.h"
#include "fakes/fake_clock.h"
#include "fakes/fake_sleeper.h"
#include "fakes/sim_file_system.h"
#include "services/backup/object_names.h"

namespace rqlite::backup {
namespace {

using namespace std::chrono_literals;

class FakeObjects final : public Storage {
 public:
  Result<std::optional<Stored>> find(const std::string& name) override {
    if (descriptions.contains(name)) return std::optional(descriptions[name]);
    return objects.contains(name) ? std::optional(Stored{{objects[name].size(), "c"}, ""})
                                  : std::nullopt;
  }
  Status put(const std::string&, File&, const Version&, const std::optional<Stored>&) override {
    return {};
  }
  Status remove(const std::string&) override { return {}; }
  Result<std::vector<std::string>> list() override {
    if (!can_list) return Status(Code::kUnavailable, "the response is no list of objects");
    if (!list_failure.ok()) return std::exchange(list_failure, Status());
    std::vector<std::string> names;
    for (const auto& [name, content] : objects) names.push_back(name);
    return names;
  }
  Result<std::vector<std::string>> list_in(const std::string&, const NameRange&) override {
    return std::vector<std::string>();
  }
  Status get(const std::string& name, const OnPiece& take, std::chrono::nanoseconds) override {
    if (!objects.contains(name)) return {Code::kFailed, "not found"};
    on_get();
    for (const char c : objects[name]) {
      RETURN_IF_ERROR(take({&c, 1}));
      if (failures > 0) return failures--, Status(Code::kUnavailable, "the server answered 503");
    }
    return {};
  }

  std::map<std::string, Bytes> objects;
  std::map<std::string, Stored> descriptions;  // by default, the index is the size
  int failures = 0;     // how many more downloads break off after the first byte
  Status list_failure;  // of the next list()
  bool can_list = true;
  std::function<void()> on_get = [] {};
};

class RestoreTest : public ::testing::Test {
 protected:
  // The content of the downloaded file, or the error.
  std::string fetch(std::optional<WallTime> time = {}, bool timestamp = false) {
    const RestoreConfig config{
        .place = S3Config{.bucket = "b", .path = "db"}, .time = time, .timestamp = timestamp};
    const Result<Downloaded> done =
        download(config, storage_, no_identity, files_, clock_, sleeper_, "/file");
    if (!done.ok()) return done.error().text();
    last_ = done->last;
    return *files_.read_file("/file");
  }

  SimFileSystem files_;
  FakeClock clock_;
  FakeSleeper sleeper_{clock_};
  FakeObjects storage_;
  std::optional<Version> last_;  // in the storage
};

TEST_F(RestoreTest, WritesPlainAndCompressedBackups) {
  storage_.objects["db"] = "plain";
  EXPECT_EQ(fetch(), "plain");
  Bytes packed;
  Gzip gzip;
  gzip.add("was compressed", packed);
  gzip.finish(packed);
  storage_.objects["db"] = packed;
  EXPECT_EQ(fetch(), "was compressed");
  storage_.objects["db"].pop_back();
  EXPECT_EQ(fetch(), "unexpected EOF");
  storage_.objects["db"] = "x";
  EXPECT_EQ(fetch(), "x");
}

TEST_F(RestoreTest, TemporaryErrorsAreRetriedWithinTheTimeout) {
  storage_.objects["db"] = "plain";
  storage_.failures = 4;
  EXPECT_EQ(fetch(), "plain");
  storage_.failures = 1000;
  const TimePoint began = clock_.now();
  EXPECT_EQ(fetch(), "the server answered 503");
  EXPECT_LE(clock_.now(), began + RestoreConfig().timeout);
  EXPECT_GT(clock_.now(), began + RestoreConfig().timeout / 2);
}

TEST_F(RestoreTest, ChoosesByTime) {
  storage_.objects = {{"20260101000000_db", "first"}, {"20260102000000_db", "second"}};
  EXPECT_EQ(fetch(WallTime::max()), "second");
  EXPECT_EQ(fetch(parse_time("2026-01-01T12:00:00Z")), "first");
  EXPECT_EQ(last_, (Version{6, "c"})) << "the second one";
  EXPECT_EQ(fetch(parse_time("2025-01-01T12:00:00Z")),
            "there is no backup with a time stamp up to 2025-01-01T12:00:00Z");
  EXPECT_EQ(fetch(), "second");
}

TEST_F(RestoreTest, BeginsAgainIfAnotherClusterStoresABackupMeanwhile) {
  storage_.objects = {{"20260101000000_db", "first"}};
  storage_.on_get = [this] { storage_.objects["20260102000000_db"] = "second"; };
  EXPECT_EQ(fetch({}, true), "first") << "a slow download must end, although its cluster goes on";
  storage_.descriptions["20260103000000_db"].version = {1, "d"};
  storage_.on_get = [this] {
    storage_.objects["20260103000000_db"] = "third";
    clock_.advance(RestoreConfig().timeout);
  };
  EXPECT_EQ(fetch({}, true), "third");
  EXPECT_EQ(fetch(parse_time("2026-01-01T12:00:00Z")), "first");
}

TEST_F(RestoreTest, WaitsUntilItCanSeeTheBackups) {
  storage_.objects = {{"20260101000000_db", "first"}};
  storage_.list_failure = {Code::kUnavailable, "the server answered 503"};
  EXPECT_EQ(fetch({}, true), "first");
  storage_.list_failure = {Code::kDeadline, "nothing came for two minutes"};
  EXPECT_EQ(fetch(WallTime::max()), "first");
  // Without the right to list objects, there is only the one with the configured name.
  storage_.list_failure = listing_denied({Code::kFailed, "the server answered 403"});
  EXPECT_EQ(fetch({}, true), "not found");
}

TEST_F(RestoreTest, TimestampConfigFindsNewestBackupWithOrWithoutStamp) {
  const auto with_timestamp = [this] { return fetch({}, true); };
  EXPECT_EQ(with_timestamp(), "not found");
  storage_.objects = {{"20260101000000_db", "first"}, {"20260102000000_db", "second"}};
  EXPECT_EQ(with_timestamp(), "second");
  storage_.objects["db"] = "named";
  const auto with_named = [&](Version version, const char* time) {
    storage_.descriptions["db"] = {
        .version = std::move(version), .mark = "", .at = *parse_time(time)};
    return with_timestamp();
  };
  EXPECT_EQ(with_named({5, "c"}, "2026-01-03T00:00:00Z"), "second") << "a later copy of an old one";
  EXPECT_EQ(with_named({7, "c"}, "2026-01-01T00:00:00Z"), "named");
  EXPECT_EQ(with_named({99, "former"}, "2026-01-01T00:00:00Z"), "second");
  EXPECT_EQ(with_named({}, "2026-01-03T00:00:00Z"), "named") << "somebody has put it there";
}

TEST_F(RestoreTest, TakesTheNewestBackupWhateverTheFileSaysOfTimeStamps) {
  storage_.objects = {{"db", "old"}, {"20260101000000_db", "newer"}};
  EXPECT_EQ(fetch(), "newer");
  storage_.objects["db"] = "the newest";
  EXPECT_EQ(fetch(WallTime::max()), "the newest");
}

TEST_F(RestoreTest, ConfiguredNameNeedsNoListingButWaitsOutAnOutage) {
  storage_.objects = {{"db", "old"}, {"20260101000000_db", "newer"}};
  storage_.can_list = false;
  EXPECT_EQ(fetch(), "old");
  storage_.can_list = true;
  storage_.list_failure = {Code::kUnavailable, "the server answered 503"};
  EXPECT_EQ(fetch(), "newer");
}

TEST_F(RestoreTest, TimeBeforeAllStampsSelectsTheConfiguredName) {
  storage_.objects = {{"db", "old"}, {"20260103000000_db", "newer"}};
  storage_.descriptions["db"].at = *parse_time("2026-01-01T00:00:00Z");
  EXPECT_EQ(fetch(parse_time("2026-01-02T00:00:00Z")), "old");
}

TEST_F(RestoreTest, TimeSelectsADailyCopyAndTheClusterContinuesTheBackup) {
  storage_.objects = {{"db", "third"}, {"daily-1_db", "second"}, {"daily-2_db", "first"}};
  storage_.descriptions["daily-2_db"].at = *parse_time("2026-01-01T00:00:00Z");
  storage_.descriptions["daily-1_db"].at = *parse_time("2026-01-02T00:00:00Z");
  storage_.descriptions["db"] = {{9, "c"}, "", false, *parse_time("2026-01-03T00:00:00Z")};
  EXPECT_EQ(fetch(parse_time("2026-01-01T12:00:00Z")), "first");
  EXPECT_EQ(fetch(parse_time("2026-01-02T12:00:00Z")), "second");
  EXPECT_EQ(last_, (Version{9, "c"}));
  EXPECT_EQ(fetch(), "third");
}

TEST_F(RestoreTest, DoesNotChooseBetweenABackupAndAnUndecidedSideBackup) {
  const std::string id = "0b3c5d7e-1111-4222-8333-444455556666";
  storage_.objects = {{"db", "first"},
                      {"superseded-" + id + "_db", "replaced"},
                      {"cluster-2_db", "of another database"},
                      {"cluster-" + id + "_other_db", "likewise"}};
  EXPECT_EQ(fetch(), "first");
  storage_.objects["cluster-" + id + "_db"] = "second";
  for (const std::optional<WallTime> time : {{}, parse_time("2026-01-01T12:00:00Z")}) {
    EXPECT_THAT(fetch(time), ::testing::HasSubstr("move or delete cluster-" + id + "_db"));
  }
}

TEST_F(RestoreTest, DoesNotClaimABackupThatReplacedItsOwnDuringTheDownload) {
  storage_.objects = {{"db", "first"}};
  storage_.on_get = [this] { storage_.descriptions["db"].version = {9, "c"}; };
  EXPECT_EQ(fetch(), "first");
  EXPECT_EQ(last_, (Version{5, "c"}));
}

TEST_F(RestoreTest, ReadsItsConfiguration) {
  const Environment environment = [](const std::string& name) {
    return name.starts_with("AWS_") ? std::nullopt : std::optional(name + "!");
  };
  EXPECT_EQ(read_restore_config("/none", files_, environment).error().text(),
            "failed to read auto-restore file: open /none: no such file or directory");
  EXPECT_TRUE(files_.replace_file("/r.json", "{}").ok());
  EXPECT_THAT(read_restore_config("/r.json", files_, environment).error().text(),
              ::testing::HasSubstr("auto-restore file: /r.json: unsupported storage type"));
  EXPECT_TRUE(
      files_.replace_file("/r.json", R"({"type":"s3","sub":{"bucket":"$BUCKET","path":"${PATH}"}})")
          .ok());
  EXPECT_EQ(text_of(read_restore_config("/r.json", files_, environment)->place),
            "s3://BUCKET!/PATH!");
}

}  // namespace
}  // namespace rqlite::backup
