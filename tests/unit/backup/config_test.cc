#include "services/backup/config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/text.h"
#include "fakes/captured_log.h"

namespace rqlite::backup {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr const char* kS3 = R"("type":"s3","sub":{"bucket":"b","path":"p/db.gz"})";
constexpr const char* kFile = R"("type":"file","sub":{"dir":"/srv/backups","name":"db.gz"})";

std::string object(const std::string& members) { return "{" + members + "}"; }

std::string error_of_backup(const std::string& members) {
  return BackupConfig::parse(object(members)).status().text();
}
std::string error_of_restore(const std::string& members) {
  return RestoreConfig::parse(object(members)).status().text();
}
std::string error_of_file(const std::string& dir, const std::string& name) {
  return error_of_backup(R"("type":"file","interval":"1m","sub":{"dir":")" + dir + R"(","name":")" +
                         name + R"("})");
}

TEST(BackupConfigTest, HasItsDefaults) {
  const Result<BackupConfig> config =
      BackupConfig::parse(object(std::string(R"("interval":"1m30s",)") + kS3));
  ASSERT_TRUE(config.ok()) << config.error().text();
  EXPECT_EQ(config->interval, 90s);
  EXPECT_FALSE(config->timestamp);
  EXPECT_TRUE(config->compress);
  EXPECT_FALSE(config->vacuum);
  EXPECT_FALSE(config->keep.is_set());
  EXPECT_FALSE(config->verify);
  EXPECT_EQ(name_of(config->place), "p/db.gz");
}

TEST(BackupConfigTest, HistoryIsADurationAndNeedsExactBackupsWithTimeStamps) {
  const std::string start = std::string(kS3) + R"(,"interval":"1h","history":)";
  EXPECT_EQ(BackupConfig::parse(object(start + R"("5s","timestamp":true)"))->history, 5s);
  EXPECT_EQ(BackupConfig::parse(object(start + R"("off")"))->history, 0s);
  EXPECT_EQ(error_of_backup(start + R"("5s")"), "history requires timestamp");
  EXPECT_EQ(error_of_restore(start + R"("5s")"), "history requires timestamp or time");
  EXPECT_THAT(error_of_backup(start + R"("5s","timestamp":true,"vacuum":true)"),
              HasSubstr("vacuum"));
  for (const char* wrong : {"5", "true", R"("")", R"("0")", R"("1ms")", R"("-5s")"}) {
    EXPECT_THAT(error_of_backup(start + wrong), HasSubstr("invalid history"));
  }
}

TEST(BackupConfigTest, TakesAllSettings) {
  const Result<BackupConfig> config = BackupConfig::parse(object(
      std::string(R"("version":1,"interval":60000000000,"timestamp":true,"no_compress":true,)"
                  R"("vacuum":true,"keep":3,"replaces":"42","verify":"restore","_other":[],)") +
      kFile));
  ASSERT_TRUE(config.ok()) << config.error().text();
  EXPECT_EQ(config->interval, 1min);
  EXPECT_TRUE(config->timestamp);
  EXPECT_FALSE(config->compress);
  EXPECT_TRUE(config->vacuum);
  EXPECT_EQ(config->keep, Keep{.last = 3});
  EXPECT_EQ(config->replaces, "42");
  EXPECT_TRUE(config->verify);
}

TEST(VariablesTest, MustBeSet) {
  const Environment environment = [](const std::string& name) -> std::optional<std::string> {
    if (name == "KEY") return "value";
    if (name == "EMPTY") return "";
    return std::nullopt;
  };
  CapturedLog log;
  EXPECT_EQ(*with_variables("$KEY-${EMPTY}-$1-$?-$", environment), "value----$");
  EXPECT_THAT(log.lines(), ElementsAre(HasSubstr("variable EMPTY is empty")));
  EXPECT_EQ(with_variables("$KEY ${NO_KEY} $NEITHER", environment).error().text(),
            "the environment variable NEITHER is not set\n"
            "the environment variable NO_KEY is not set");
}

TEST(BackupConfigTest, RefusesInvalidSettings) {
  EXPECT_EQ(error_of_backup(std::string(R"("interval":"1m","version":2,)") + kS3),
            "invalid version: must be 1");
  for (const char* type : {R"("type":"S3",)", ""}) {
    EXPECT_EQ(error_of_backup(type + std::string(R"("interval":"1m","sub":{"bucket":"b"})")),
              "unsupported storage type: type must be s3, gcs or file");
  }
  EXPECT_EQ(error_of_backup(kS3), "interval is missing");
  for (const std::string interval : {R"("-1m")", "0", "true", R"("5")"}) {
    EXPECT_EQ(error_of_backup(R"("interval":)" + interval + "," + kS3),
              R"(invalid interval: must be a positive duration such as "5m")");
  }
  EXPECT_EQ(error_of_backup(R"("interval":"1m","type":"s3")"), "sub is missing");
  EXPECT_EQ(error_of_backup(R"("interval":"1m","type":"s3","sub":{"path":"p"})"),
            "bucket is missing");
  EXPECT_TRUE(BackupConfig::parse("{} x").error().text().starts_with("invalid JSON: "));
}

TEST(BackupConfigTest, KeepNeedsTimeStamps) {
  EXPECT_EQ(error_of_backup(std::string(R"("interval":"1m","keep":3,)") + kS3),
            "keep requires timestamp");
  EXPECT_EQ(error_of_backup(std::string(R"("interval":"1m","timestamp":true,"keep":0,)") + kS3),
            "keep must be greater than 0");
  EXPECT_EQ(error_of_backup(std::string(R"("interval":"1m","verify":"all",)") + kS3),
            "invalid verify \"all\": must be \"restore\"");
}

TEST(BackupConfigTest, ADirectoryIsAbsoluteAndANamePlain) {
  EXPECT_EQ(error_of_file("/srv", "db.gz"), "");
  EXPECT_EQ(error_of_file("srv", "db.gz"), "dir: directory path must be absolute: srv");
  for (const std::string name : {"a/b", "..", "a..b", "."}) {
    EXPECT_EQ(error_of_file("/srv", name),
              "name: invalid file parameter: " + name +
                  " (must be a simple filename without path separators)");
  }
  EXPECT_TRUE(error_of_file("/srv", "METADATA.json").starts_with("name: invalid file parameter: "));
}

TEST(PlaceTest, IsShownAsUrl) {
  const auto s3 = [](const std::string& endpoint) {
    const auto config =
        BackupConfig::parse(R"({"interval":"1m","type":"s3","sub":{"bucket":"b","path":"p/x",)"
                            R"("endpoint":")" +
                            endpoint + R"("}})");
    return text_of(config->place);
  };
  EXPECT_EQ(s3(""), "s3://b/p/x");
  EXPECT_EQ(s3("s3.eu-west-1.amazonaws.com"), "s3://b/p/x");
  EXPECT_EQ(s3("minio.example.com/"), "https://minio.example.com/b/p/x");
  EXPECT_EQ(s3("http://localhost:9000"), "http://localhost:9000/b/p/x");
  EXPECT_EQ(text_of(GcsConfig{.bucket = "b", .name = "x"}), "gs://b/x");
  EXPECT_EQ(text_of(DirectoryConfig{"/srv", "x"}), "dir:/srv, file:x");
}

TEST(RestoreConfigTest, TakesTheFileOfABackup) {
  const Result<RestoreConfig> config = RestoreConfig::parse(
      object(std::string(R"("interval":7,"keep":"x","continue_on_failure":true,)") + kS3));
  ASSERT_TRUE(config.ok()) << config.error().text();
  EXPECT_EQ(config->timeout, 30s);
  EXPECT_TRUE(config->continue_on_failure);
  EXPECT_EQ(config->time, std::nullopt);
}

TEST(RestoreConfigTest, ChoosesATime) {
  const auto time_in = [](const std::string& text) {
    return RestoreConfig::parse(object(R"("time":")" + text + R"(",)" + kS3));
  };
  EXPECT_EQ(time_in("latest")->time, WallTime::max());
  EXPECT_EQ(time_in("2026-07-05T12:00:00Z")->time,
            WallTime(std::chrono::sys_days(std::chrono::year(2026) / 7 / 5) + 12h));
  EXPECT_TRUE(time_in("yesterday").error().text().starts_with("invalid time \"yesterday\": "));
  EXPECT_FALSE(time_in("").ok());
}

TEST(RestoreConfigTest, AcceptsDirectoriesAndRefusesZeroTimeout) {
  EXPECT_TRUE(RestoreConfig::parse(object(kFile)).ok());
  EXPECT_THAT(error_of_restore(std::string(R"("timeout":"0s",)") + kS3),
              HasSubstr("invalid timeout"));
}

TEST(BackupConfigTest, OneFileWithAllKeysServesBothFlagsWithoutWarnings) {
  CapturedLog log;
  const std::string all =
      R"("version":1,"interval":"1h","timestamp":true,"no_compress":true,"vacuum":true,"keep":3,)"
      R"("replaces":"1","verify":"restore","timeout":"1h","continue_on_failure":true,)"
      R"("time":"latest","type":"gcs","sub":{"project_id":"p","bucket":"b","name":"n",)"
      R"("credentials_path":"/c","endpoint":"http://h"})";
  EXPECT_EQ(error_of_backup(all), "");
  EXPECT_EQ(error_of_restore(all), "");
  EXPECT_THAT(log.lines(), IsEmpty());
}

TEST(BackupConfigTest, ReportsEveryMistake) {
  EXPECT_THAT(
      split_trimmed(error_of_backup(R"("interval":"","timestamps":true,"vacuum":1,"type":"s3",)"
                                    R"("sub":{"bucket":"b","path":"p","endpiont":"h"})"),
                    '\n'),
      ElementsAre(HasSubstr("invalid interval"), HasSubstr("vacuum is not true or false"),
                  HasSubstr(R"(unknown key "timestamps")"),
                  HasSubstr(R"(sub: unknown key "endpiont")")));
}

TEST(BackupConfigTest, RefusesHalfAKey) {
  EXPECT_EQ(error_of_restore(R"("type":"s3","sub":{"bucket":"b","path":"p","access_key_id":"i"})"),
            "either both access_key_id and secret_access_key must be set, or neither");
}

TEST(BackupConfigTest, RefusesKeysThatWouldHaveNoEffect) {
  const std::string rest = std::string(R"("interval":"1m",)") + kFile;
  EXPECT_EQ(error_of_backup(R"("prune_predecessors":true,)" + rest),
            "prune_predecessors requires keep");
  EXPECT_EQ(error_of_backup(R"("timestamp":true,"history":"1s","backup_at_stop":false,)" + rest),
            "history requires backup_at_stop");
  EXPECT_EQ(error_of_backup(R"("handover":true,"backup_at_stop":false,)" + rest),
            "handover requires backup_at_stop");
}

TEST(BackupConfigTest, RefusesInvalidKeysForEncryption) {
  const auto s3 = [](const std::string& keys) {
    return error_of_backup(R"("type":"s3","interval":"1m","sub":{"bucket":"b","path":"p",)" + keys +
                           "}");
  };
  EXPECT_EQ(s3(R"("server_side_encryption":"aws:kms:dsse","sse_kms_key_id":"k")"), "");
  for (const char* keys : {R"("server_side_encryption":"AES256","sse_kms_key_id":"k")",
                           R"("server_side_encryption":"aws:kms","sse_kms_key_id":"k\n")",
                           R"("sse_kms_key_id":"k")"}) {
    EXPECT_THAT(s3(keys), HasSubstr("sse_kms_key_id")) << keys;
  }
  EXPECT_THAT(s3(R"("server_side_encryption":"aes256")"), HasSubstr("must be AES256"));
  const auto gcs = [](const std::string& key) {
    return error_of_backup(R"("type":"gcs","interval":"1m","sub":{"bucket":"b","name":"n",)"
                           R"("credentials_path":"c","kms_key_name":")" +
                           key + "\"}");
  };
  const std::string key = "projects/p/locations/l/keyRings/r/cryptoKeys/k";
  EXPECT_EQ(gcs(key), "");
  for (const std::string& wrong : {key + "/", key + "/cryptoKeyVersions/1",
                                   std::string("projects//locations/l/keyRings/r/cryptoKeys/k")}) {
    EXPECT_THAT(gcs(wrong), HasSubstr("kms_key_name must be")) << wrong;
  }
}

std::string keeping(const std::string& keep) {
  return R"("interval":"1m","timestamp":true,"keep":)" + keep + "," + kS3;
}

TEST(BackupKeepTest, ReadsTiers) {
  const Result<BackupConfig> config = BackupConfig::parse(
      object(keeping(R"({"last":1,"hourly":2,"daily":3,"weekly":4,"monthly":5,"yearly":6})")));
  ASSERT_TRUE(config.ok()) << config.error().text();
  EXPECT_EQ(config->keep, (Keep{1, 2, 3, 4, 5, 6}));
}

TEST(BackupKeepTest, DailyCopiesAreMadeWithoutTimestampAndKeep) {
  const auto has_copies = [](const std::string& keys) {
    return BackupConfig::parse(object(R"("interval":"1m",)" + keys + kS3))->has_daily_copies;
  };
  EXPECT_TRUE(has_copies(""));
  EXPECT_FALSE(has_copies(R"("keep":1,)"));
  EXPECT_FALSE(has_copies(R"("timestamp":true,)"));
}

TEST(BackupKeepTest, RefusesTiersThatItCannotHonor) {
  for (const char* keep : {R"({"hourly":48,"dayly":30})", R"({"daily":"30"})", R"({"daily":-1})",
                           R"({"daily":0})", "{}", R"("48")", "[48]"}) {
    EXPECT_THAT(error_of_backup(keeping(keep)), ::testing::StartsWith("keep")) << keep;
  }
}

}  // namespace
}  // namespace rqlite::backup
