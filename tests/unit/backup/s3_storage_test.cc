#include "services/backup/s3_storage.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <optional>

#include "backup/fake_server.h"
#include "fakes/fake_clock.h"
#include "fakes/fake_sleeper.h"
#include "fakes/sim_file_system.h"
#include "services/backup/retries.h"

namespace rqlite::backup {
namespace {

using ::testing::ElementsAre;

constexpr const char* kHelloTag = "5d41402abc4b2a76b9719d911017c592";  // MD5 of "hello"

// A bucket with one object at a time, which fails as the test wants it to.
class S3StorageTest : public ::testing::Test {
 protected:
  S3StorageTest() { use({.bucket = "b", .path = "dir/db.gz", .endpoint = "http://h"}); }

  void use(S3Config config) {
    AwsCredentials credentials({"id", "secret", "", {}},
                               {files_,
                                clock_,
                                [](const std::string&) { return std::nullopt; },
                                {server_.send(), server_.send()}});
    storage_ = std::make_unique<S3Storage>(std::move(config), server_.send(), credentials);
  }

  std::unique_ptr<File> file(BytesView content) {
    auto file = files_.open("/backup", FileSystem::Open::kCreateOrTruncate);
    EXPECT_TRUE((*file)->write(0, content).ok());
    return std::move(*file);
  }
  Status put(BytesView content) {
    return storage_->put("dir/db.gz", *file(content), {7, "cluster"}, *storage_->find("dir/db.gz"));
  }
  // As if it had looked before another node stored its backup.
  Status put_late(BytesView content) {
    return storage_->put("dir/db.gz", *file(content), {7, "cluster"}, std::nullopt);
  }
  [[nodiscard]] bool allows(const curl::Request& request) const {
    const std::string match = header_of(request, "If-Match");
    if (!header_of(request, "If-None-Match").empty() && object_) return false;
    return match.empty() || (object_ && match == "\"" + tag_ + "\"");
  }

  Result<curl::Response> answer(const FakeServer::Seen& seen) {
    const curl::Request& request = seen.request;
    if (const auto failure = failures_.find(request.method + std::to_string(++count_));
        failure != failures_.end()) {
      return failure->second;
    }
    if (count_ != fails_at_) return perform(seen);
    if (fails_late_) (void)perform(seen);
    return failure_;
  }

  Result<curl::Response> perform(const FakeServer::Seen& seen) {
    const curl::Request& request = seen.request;
    if (request.url.ends_with(".rqlite-probe")) return perform_on_probe(request);
    if (request.url.ends_with("-none")) return FakeServer::response(hides_missing_ ? 403 : 404);
    // As for a key that may not list the bucket.
    if (request.method == "HEAD" && !can_list_ && !(can_read_ && object_))
      return FakeServer::response(403);
    if (knows_conditions_ && !allows(request)) return FakeServer::response(412);
    if (const std::size_t number = request.url.find("partNumber="); number != std::string::npos) {
      parts_[request.url.substr(number)] = seen.body;
      if (on_part_) on_part_();
      return FakeServer::response(200, "", {{"ETag", "\"part\""}});
    }
    if (request.method == "PUT") {
      object_ = seen.body;
      if (is_damaging_) (*object_)[0] ^= 1;
      return FakeServer::response(200, "", {{"ETag", "\"" + tag_ + "\""}});
    }
    if (request.method == "POST" && request.url.ends_with("?uploads=")) {
      return FakeServer::response(200, "<R><UploadId>u/1</UploadId></R>");
    }
    if (request.method == "POST") {
      object_ = Bytes();
      for (const auto& [number, part] : parts_) *object_ += part;
      return FakeServer::response(200, "<R><ETag>&quot;" + tag_ + "&quot;</ETag></R>");
    }
    if (request.method == "GET") return FakeServer::response(200, *object_);
    if (request.method == "HEAD") {
      if (!object_) return FakeServer::response(404);
      return FakeServer::response(200, "",
                                  {{"Content-Length", std::to_string(object_->size())},
                                   {"ETag", "\"" + tag_ + "\""},
                                   {"x-amz-meta-x-rqlite-auto-backup-cluster", cluster_},
                                   {"x-amz-meta-x-rqlite-auto-backup-id", "7"}});
    }
    return FakeServer::response(200);
  }

  curl::Response perform_on_probe(const curl::Request& request) {
    if (request.method == "HEAD") return FakeServer::response(can_read_ ? 200 : 403);
    const bool has_condition = knows_conditions_ && !header_of(request, "If-None-Match").empty();
    return FakeServer::response(std::exchange(has_probe_, true) && has_condition ? 412 : 200);
  }

  SimFileSystem files_;
  FakeClock clock_;

  FakeServer server_{[this](const FakeServer::Seen& seen) { return answer(seen); }};
  std::unique_ptr<S3Storage> storage_;

  std::optional<Bytes> object_;
  std::map<std::string, Bytes> parts_;
  std::string tag_ = kHelloTag;
  std::string cluster_;  // of the object
  bool is_damaging_ = false;
  bool knows_conditions_ = true;
  bool can_list_ = true;
  bool can_read_ = true;
  bool hides_missing_ = true;
  bool has_probe_ = false;
  std::function<void()> on_part_;
  int count_ = 0;
  std::map<std::string, Result<curl::Response>> failures_;  // by method and number of the request
  // One more, of any method. If late, the service does what was asked all the same.
  int fails_at_ = 0;
  bool fails_late_ = false;
  Result<curl::Response> failure_ = FakeServer::response(500);
};

// As a node sends them: with retries.
class S3FailuresTest : public S3StorageTest {
 protected:
  // Stores `content` in an empty bucket, while one request fails. Returns how many there were.
  int store(const Bytes& content, int fails_at, bool late, const Result<curl::Response>& failure) {
    fails_at_ = fails_at;
    fails_late_ = late;
    failure_ = failure;
    object_.reset();
    parts_.clear();
    count_ = 0;
    (void)server_.lines();
    const AwsCredentials credentials({"id", "secret", "", {}},
                                     {files_,
                                      clock_,
                                      [](const std::string&) { return std::nullopt; },
                                      {server_.send(), server_.send()}});
    storage_ = std::make_unique<S3Storage>(
        S3Config{.bucket = "b", .path = "dir/db.gz", .endpoint = "http://h"},
        with_retries(server_.send(), clock_, sleeper_), credentials);
    const Status stored = put(content);
    EXPECT_TRUE(stored.ok()) << stored.text();
    EXPECT_EQ(object_, content);
    return count_;
  }

  FakeSleeper sleeper_{clock_};
};

TEST_F(S3StorageTest, StoresAndChecks) {
  ASSERT_TRUE(put("hello").ok());
  const curl::Request& request = server_.seen()[1].request;
  EXPECT_EQ(header_of(request, "x-amz-meta-x-rqlite-auto-backup-id"), "7");
  EXPECT_EQ(header_of(request, "x-amz-meta-x-rqlite-auto-backup-cluster"), "cluster");
  EXPECT_EQ(header_of(request, "Content-MD5"), "XUFAKrxLKna5cZ2REBfFkg==");
  EXPECT_EQ(request.aws->access_key_id, "id");
  EXPECT_EQ(request.aws->region, "us-east-1");
  EXPECT_THAT(server_.lines(),
              ElementsAre("HEAD http://b.h/dir/db.gz", "PUT http://b.h/dir/db.gz hello",
                          "HEAD http://b.h/dir/db.gz"));
}

TEST_F(S3StorageTest, ReplacesOnlyKnownVersion) {
  ASSERT_TRUE(put("hello").ok());
  EXPECT_EQ(header_of(server_.seen()[1].request, "If-None-Match"), "*");
  (void)server_.lines();
  ASSERT_TRUE(put("hello").ok());
  EXPECT_EQ(header_of(server_.seen()[1].request, "If-Match"), std::string("\"") + kHelloTag + "\"");
}

TEST_F(S3StorageTest, NewerBackupOfOtherNodeIsKept) {
  object_ = "newer";
  tag_ = "of the newer one";
  EXPECT_EQ(put_late("hello").text(), "another node has stored a backup there meanwhile");
  EXPECT_EQ(object_, "newer");
  EXPECT_EQ(server_.lines().back(), "GET http://b.h/dir/db.gz") << "it is not deleted";
}

TEST_F(S3StorageTest, ConflictIsTemporaryAndKeepsTheCondition) {
  failures_.emplace("PUT2", FakeServer::response(409));
  EXPECT_TRUE(is_temporary(put("hello")));
  EXPECT_EQ(server_.seen().size(), 2u);
}

TEST_F(S3StorageTest, DeletingAMissingObjectSucceeds) {
  failures_.emplace("DELETE1", FakeServer::response(404));
  failures_.emplace("DELETE2", FakeServer::response(403));
  EXPECT_TRUE(storage_->remove("dir/db.gz").ok());
  EXPECT_FALSE(storage_->remove("dir/db.gz").ok());
}

TEST_F(S3StorageTest, KeyThatCannotReadReplacesNothing) {
  object_ = "of another cluster";
  can_list_ = can_read_ = false;
  EXPECT_THAT(put("hello").text(), ::testing::HasSubstr("cannot read whose backup it is"));
  knows_conditions_ = false;
  EXPECT_THAT(put("hello").text(), ::testing::HasSubstr("the service would replace it"));
  EXPECT_EQ(object_, "of another cluster");
}

TEST_F(S3StorageTest, KeyThatCannotReadNeverDropsItsCondition) {
  use({.bucket = "b", .path = "dir/db.gz"});
  object_ = "of another cluster";
  can_list_ = can_read_ = false;
  failures_.emplace("PUT2", FakeServer::response(400));
  EXPECT_EQ(put("hello").text(), "the server answered 400");
  EXPECT_EQ(object_, "of another cluster");
  EXPECT_FALSE(has_probe_) << "Amazon is known to compare";
}

TEST_F(S3StorageTest, RefusalIsNoAbsenceWhereTheServiceReportsMissingObjects) {
  can_list_ = knows_conditions_ = hides_missing_ = false;
  EXPECT_THAT(put("hello").text(), ::testing::HasSubstr("the service would replace it"));
  EXPECT_EQ(object_, std::nullopt);
}

TEST_F(S3StorageTest, KeyThatCannotListStoresTheFirstBackup) {
  can_list_ = false;
  for (const bool knows_conditions : {true, false}) {
    knows_conditions_ = knows_conditions;
    object_.reset();
    EXPECT_TRUE(put("hello").ok()) << knows_conditions;
  }
}

TEST_F(S3StorageTest, UploadWithLostResponseCounts) {
  object_ = "hello";
  EXPECT_TRUE(put_late("hello").ok());
}

TEST_F(S3StorageTest, AServiceMayRefuseConditions) {
  failures_.emplace("PUT2", FakeServer::response(501));
  EXPECT_TRUE(put("hello").ok());
  (void)server_.lines();
  EXPECT_TRUE(put("hello").ok());
  EXPECT_EQ(header_of(server_.seen()[1].request, "If-Match"), "") << "it has learnt that";
}

TEST_F(S3StorageTest, MultipartUploadWithoutConditionsKeepsNewerBackup) {
  knows_conditions_ = false;
  on_part_ = [this] { object_ = "newer"; };
  EXPECT_EQ(put(Bytes(S3Storage::kPartBytesMin + 1, 'x')).text(),
            "another node has stored a backup there meanwhile");
  EXPECT_EQ(object_, "newer");
  EXPECT_EQ(server_.lines().back(), "DELETE http://b.h/dir/db.gz?uploadId=u%2F1");
}

TEST_F(S3StorageTest, DeletesNothingThatAnotherNodeHasWritten) {
  knows_conditions_ = false;
  // The other node's upload comes between this one's and its check.
  failures_.emplace("HEAD3",
                    FakeServer::response(200, "", {{"Content-Length", "5"}, {"ETag", "x"}}));
  failures_.emplace("GET4", FakeServer::response(200, "newer"));
  EXPECT_EQ(put("hello").text(), "another node has stored a backup there meanwhile");
  EXPECT_EQ(server_.lines().back(), "GET http://b.h/dir/db.gz");
}

TEST_F(S3StorageTest, ObjectWithoutChecksumIsReadBack) {
  tag_ = "of-another-kind";
  EXPECT_TRUE(put("hello").ok());
  EXPECT_EQ(server_.lines().back(), "GET http://b.h/dir/db.gz");
}

TEST_F(S3StorageTest, ADamagedObjectIsDeleted) {
  is_damaging_ = true;
  tag_ = "1b1b";
  EXPECT_EQ(put("hello").text(), "the storage has other data than this node sent");
  EXPECT_EQ(server_.lines().back(), "DELETE http://b.h/dir/db.gz");
}

TEST_F(S3StorageTest, AnObjectThatCannotBeCheckedStays) {
  failures_.emplace("HEAD3", FakeServer::response(500));
  EXPECT_EQ(put("hello").text(), "cannot check the backup: the server answered 500");
  EXPECT_EQ(server_.lines().size(), 3u);
}

TEST_F(S3StorageTest, LargeOnesGoInParts) {
  const Bytes large(S3Storage::kPartBytesMin + 5, 'x');
  // MD5 of the MD5s of both parts.
  Bytes digests = md5_of(BytesView(large).substr(0, S3Storage::kPartBytesMin)) + md5_of("xxxxx");
  tag_.clear();
  for (const char c : md5_of(digests)) {
    constexpr const char* kDigits = "0123456789abcdef";
    tag_ += kDigits[static_cast<unsigned char>(c) >> 4];
    tag_ += kDigits[c & 15];
  }
  tag_ += "-2";

  ASSERT_TRUE(put(large).ok());
  EXPECT_EQ(object_, large);
  EXPECT_EQ(header_of(server_.seen()[3].request, "Content-MD5"), "+w4ix5rHVnnpiB5roYOzVA==");
  std::vector<std::string> lines = server_.lines();
  for (std::string& line : lines) line.resize(std::min<std::size_t>(line.size(), 60));
  EXPECT_THAT(lines, ElementsAre("HEAD http://b.h/dir/db.gz", "POST http://b.h/dir/db.gz?uploads=",
                                 "PUT http://b.h/dir/db.gz?partNumber=1&uploadId=u%2F1 xxxxxxx",
                                 "PUT http://b.h/dir/db.gz?partNumber=2&uploadId=u%2F1 xxxxx",
                                 "HEAD http://b.h/dir/db.gz",
                                 "POST http://b.h/dir/db.gz?uploadId=u%2F1 <CompleteMultipartU",
                                 "HEAD http://b.h/dir/db.gz"));
}

TEST_F(S3StorageTest, AFailedUploadOfPartsIsAborted) {
  failures_.emplace("PUT3", FakeServer::response(403, "<E><Code>AccessDenied</Code></E>"));
  EXPECT_EQ(put(Bytes(S3Storage::kPartBytesMin + 1, 'x')).text(),
            "the server answered 403: AccessDenied");
  EXPECT_EQ(server_.lines().back(), "DELETE http://b.h/dir/db.gz?uploadId=u%2F1");
}

TEST_F(S3FailuresTest, EachRequestIsRetriedAfterAnyFailure) {
  const auto error = [](int status, const std::string& code) {
    return Result<curl::Response>(
        FakeServer::response(status, "<Error><Code>" + code + "</Code></Error>"));
  };
  std::vector<Result<curl::Response>> failures = failures_that_pass();
  for (const char* code : {"InternalError", "SlowDown", "ServiceUnavailable"}) {
    failures.push_back(error(503, code));
  }
  failures.push_back(error(400, "RequestTimeout"));
  for (std::size_t kind = 0; kind < failures.size(); kind++) {
    for (const bool late : {false, true}) {
      for (int at = 1, requests = at; at <= requests; at++) {
        SCOPED_TRACE(
            fmt::format("failure {}, {}, of request {}", kind, late ? "late" : "early", at));
        requests = store("hello", at, late, failures[kind]);
      }
    }
  }
}

TEST_F(S3FailuresTest, UnansweredPartsAndCompletionAreRetried) {
  tag_ = "of-another-kind";  // so that it reads the object
  const Bytes large(S3Storage::kPartBytesMin + 5, 'x');
  for (const int at : {3, 6}) {
    SCOPED_TRACE("request " + std::to_string(at));
    store(large, at, /*late=*/true, Status(Code::kUnavailable, "reset"));
  }
}

TEST_F(S3StorageTest, ExpiredCredentialsAreReplacedAtOnce) {
  std::string key = "expired";
  FakeServer strict{[&](const FakeServer::Seen& seen) {
    const bool is_expired = seen.request.aws->access_key_id == "expired";
    key = "renewed";
    return FakeServer::response(is_expired ? 400 : 204);
  }};
  const Environment environment = [&](const std::string& name) {
    return name.starts_with("AWS_") ? std::optional(key) : std::nullopt;
  };
  S3Storage storage(
      {.region = "r", .bucket = "b", .path = "p", .endpoint = "http://h"}, strict.send(),
      AwsCredentials({}, {files_, clock_, environment, {strict.send(), strict.send()}}));
  EXPECT_TRUE(storage.remove("p").ok());
  EXPECT_EQ(strict.seen().size(), 2u);
}

TEST_F(S3StorageTest, RefusalNamesReason) {
  const auto refusal = FakeServer::response(400,
                                            "<Error><Code>ExpiredToken</Code><Message>The "
                                            "token has expired</Message></Error>");
  failures_.emplace("PUT2", refusal);
  failures_.emplace("PUT4", refusal);
  EXPECT_EQ(put("hello").text(), "the server answered 400: ExpiredToken: The token has expired");
}

TEST_F(S3StorageTest, ReturnsLastStoredVersion) {
  object_ = "content";
  EXPECT_EQ(**storage_->find("db"), (Stored{{7, ""}, kHelloTag})) << "as rqlite writes it";
  failures_.emplace("HEAD2", FakeServer::response(404));
  EXPECT_EQ(*storage_->find("db"), std::nullopt);
  failures_.emplace("HEAD3", FakeServer::response(403));
  EXPECT_EQ(*storage_->find("db"), std::nullopt) << "this node may not list the bucket";
  failures_.emplace("HEAD4", FakeServer::response(400));
  failures_.emplace("GET5", FakeServer::response(400, "<E><Code>ExpiredToken</Code></E>"));
  EXPECT_EQ(storage_->find("db").error().text(), "the server answered 400: ExpiredToken");
  failures_.emplace("HEAD6", FakeServer::response(200));
  EXPECT_EQ(**storage_->find("db"), Stored()) << "somebody has put the object there";
}

TEST_F(S3StorageTest, ListsAllPages) {
  failures_.emplace(
      "GET1", FakeServer::response(200,
                                   "<ListBucketResult><Key>dir/a</Key><NextContinuationToken>n/1</"
                                   "NextContinuationToken></ListBucketResult>"));
  failures_.emplace(
      "GET2", FakeServer::response(200, "<ListBucketResult><Key>dir/b</Key></ListBucketResult>"));
  EXPECT_THAT(*storage_->list(), ElementsAre("dir/a", "dir/b"));
  EXPECT_THAT(server_.lines(),
              ElementsAre("GET http://b.h?delimiter=%2F&list-type=2&prefix=dir%2F",
                          "GET http://b.h?continuation-token=n%2F1&delimiter=%2F&list-type=2"
                          "&prefix=dir%2F"));
}

TEST_F(S3StorageTest, TellsAMissingRightToListFromFailures) {
  failures_.emplace("GET1", FakeServer::response(403, "<Error><Code>AccessDenied</Code></Error>"));
  failures_.emplace("GET2",
                    FakeServer::response(403, "<Error><Code>InvalidAccessKeyId</Code></Error>"));
  failures_.emplace("GET3", FakeServer::response(404));
  failures_.emplace("GET4", FakeServer::response(200, "<html>Back soon</html>"));
  EXPECT_TRUE(is_listing_denied(storage_->list().status()));
  for (int i = 0; i < 3; i++) {
    const Status failure = storage_->list().status();
    EXPECT_FALSE(failure.ok() || is_listing_denied(failure)) << i;
  }
}

TEST_F(S3StorageTest, BucketIsInHostIfPossible) {
  const auto url = [this](S3Config config) {
    config.path = "p";
    use(std::move(config));
    (void)storage_->remove("p");
    return server_.lines().back();
  };
  EXPECT_EQ(url({.bucket = "b"}), "DELETE https://b.s3.us-east-1.amazonaws.com/p");
  EXPECT_EQ(url({.region = "cn-north-1", .bucket = "b"}),
            "DELETE https://b.s3.cn-north-1.amazonaws.com.cn/p");
  EXPECT_EQ(url({.bucket = "a.b"}), "DELETE https://s3.us-east-1.amazonaws.com/a.b/p");
  EXPECT_EQ(url({.bucket = "b", .endpoint = "http://127.0.0.1:9000"}),
            "DELETE http://127.0.0.1:9000/b/p");
  EXPECT_EQ(url({.bucket = "b", .endpoint = "https://h", .force_path_style = true}),
            "DELETE https://h/b/p");
}

TEST_F(S3StorageTest, ListsBackupsWhosePathTheServiceHasNormalized) {
  const auto listing = [](const std::string& key) {
    return FakeServer::response(200, "<ListBucketResult>" + key + "</ListBucketResult>");
  };
  use({.bucket = "b", .path = "/dir//db", .endpoint = "http://h"});
  failures_.emplace("GET1", listing("<Key>/dir//20260101000000_db</Key>"));
  EXPECT_THAT(*storage_->list(), ElementsAre("/dir//20260101000000_db")) << "as Amazon does";
  failures_.emplace("GET2", listing(""));
  failures_.emplace("GET3", listing("<Key>dir/20260101000000_db</Key>"));
  EXPECT_THAT(*storage_->list(), ElementsAre("/dir//20260101000000_db"));
  EXPECT_EQ(server_.lines().back(), "GET http://b.h?delimiter=%2F&list-type=2&prefix=dir%2F");
  failures_.emplace("GET4", FakeServer::response(503));
  EXPECT_FALSE(storage_->list().ok());
}

TEST_F(S3StorageTest, SkipsPagesOutsideTheRangeIfTheServiceLeavesNothingOut) {
  int number = 0;
  for (const std::string key : {"a1", "a1", "m1", "z1", "a1", "b1", "m1", "z1"}) {
    failures_.emplace(
        "GET" + std::to_string(++number),
        FakeServer::response(200, "<ListBucketResult><Key>f/" + key +
                                      "</Key><NextContinuationToken>n</NextContinuationToken>"));
  }
  const NameRange range{.after = "m", .before = "z"};
  EXPECT_THAT(*storage_->list_in("f/", range), ElementsAre("m1"));
  const auto sent = server_.lines();
  EXPECT_THAT(sent.at(1), ::testing::EndsWith("&start-after=f%2Fa"));
  EXPECT_THAT(sent.at(2), ::testing::EndsWith("&start-after=f%2Fm"));
  // This time the service answers the probe without "a1".
  EXPECT_THAT(*storage_->list_in("f/", range), ElementsAre("m1"));
  EXPECT_THAT(server_.lines().at(2), ::testing::HasSubstr("continuation-token=n"));
}

TEST_F(S3StorageTest, EqualBackupOfAnotherClusterIsNotItsOwn) {
  object_ = "hello";
  cluster_ = "other";
  ASSERT_TRUE(files_.replace_file("/equal", "hello").ok());
  const auto file = files_.open("/equal", FileSystem::Open::kReadOnly);
  EXPECT_EQ(storage_->put("db", **file, {7, "own"}, std::nullopt), replaced_meanwhile());
  EXPECT_EQ(storage_->put("db", **file, {7, "other"}, std::nullopt), Status());
}

}  // namespace
}  // namespace rqlite::backup
