#include "services/backup/gcs_storage.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "backup/fake_server.h"
#include "backup/service_account.h"
#include "fakes/fake_clock.h"
#include "fakes/fake_sleeper.h"
#include "fakes/sim_file_system.h"
#include "services/backup/retries.h"

namespace rqlite::backup {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// "XUFAKrxLKna5cZ2REBfFkg==" is the MD5 of "hello".
constexpr const char* kStored = R"({"size":"5","md5Hash":"XUFAKrxLKna5cZ2REBfFkg=="})";

class GcsStorageTest : public ::testing::Test {
 protected:
  Status put(BytesView content) {
    auto file = files_.open("/backup", FileSystem::Open::kCreateOrTruncate);
    EXPECT_TRUE((*file)->write(0, content).ok());
    return storage_.put("dir/db.gz", **file, {7, "cluster"}, Stored{{6, "cluster"}, "111"});
  }

  SimFileSystem files_;
  FakeClock clock_;
  FakeServer tokens_{[](const FakeServer::Seen&) {
    return FakeServer::response(200, R"({"access_token":"t","expires_in":3599})");
  }};
  std::vector<Result<curl::Response>> replies_;  // the last one stays
  FakeServer server_{[this](const FakeServer::Seen&) {
    Result<curl::Response> reply = replies_.front();
    if (replies_.size() > 1) replies_.erase(replies_.begin());
    return reply;
  }};
  GcsStorage storage_{
      {.bucket = "b", .name = "dir/db.gz", .endpoint = "http://h"},
      GoogleToken([] { return ServiceAccount{"me", test_key_pem(), "http://127.0.0.1:1/token"}; },
                  tokens_.send(), clock_),
      server_.send()};
};

TEST_F(GcsStorageTest, StoresAnObjectWithItsDescription) {
  replies_ = {FakeServer::response(200, kStored)};
  ASSERT_TRUE(put("hello").ok());
  ASSERT_EQ(server_.seen().size(), 1u);
  const FakeServer::Seen& seen = server_.seen().front();
  EXPECT_EQ(seen.request.url,
            "http://h/upload/storage/v1/b/b/o?uploadType=multipart&ifGenerationMatch=111");
  EXPECT_EQ(header_of(seen.request, "Authorization"), "Bearer t");
  const std::string type = header_of(seen.request, "Content-Type");
  const std::string boundary = type.substr(type.find('=') + 1);
  EXPECT_EQ(type, "multipart/related; boundary=" + boundary);
  EXPECT_EQ(seen.body, "--" + boundary +
                           "\r\nContent-Type: application/json; charset=UTF-8\r\n\r\n"
                           R"({"name":"dir/db.gz","metadata":{"rqlite-auto-backup-id":"7",)"
                           R"("rqlite-auto-backup-cluster":"cluster"}})"
                           "\r\n--" +
                           boundary +
                           "\r\nContent-Type: application/octet-stream\r\n\r\nhello\r\n--" +
                           boundary + "--\r\n");
}

TEST_F(GcsStorageTest, ADamagedObjectIsDeleted) {
  replies_ = {FakeServer::response(200, R"({"size":"5","md5Hash":"x","generation":"112"})"),
              FakeServer::response(200, "hellO"), FakeServer::response(204)};
  EXPECT_EQ(put("hello").text(), "the storage has other data than this node sent");
  EXPECT_EQ(server_.lines().back(),
            "DELETE http://h/storage/v1/b/b/o/dir%2Fdb.gz?ifGenerationMatch=112");
}

TEST_F(GcsStorageTest, DeletingAMissingObjectSucceeds) {
  replies_ = {FakeServer::response(404), FakeServer::response(403)};
  EXPECT_TRUE(storage_.remove("db").ok());
  EXPECT_FALSE(storage_.remove("db").ok());
}

TEST_F(GcsStorageTest, NewerBackupOfOtherNodeIsKept) {
  replies_ = {FakeServer::response(412), FakeServer::response(200, "{}"),
              FakeServer::response(200, "newer")};
  EXPECT_EQ(put("hello").text(), "another node has stored a backup there meanwhile");
  EXPECT_EQ(server_.seen().size(), 3u);
}

TEST_F(GcsStorageTest, EqualBackupOfAnotherClusterIsNotItsOwn) {
  replies_ = {FakeServer::response(412),
              FakeServer::response(200, R"({"metadata":{"rqlite-auto-backup-cluster":"other"}})"),
              FakeServer::response(200, "hello")};
  EXPECT_EQ(put("hello"), replaced_meanwhile());
}

TEST_F(GcsStorageTest, UploadWithLostResponseCounts) {
  replies_ = {FakeServer::response(412), FakeServer::response(200, "{}"),
              FakeServer::response(200, "hello")};
  EXPECT_TRUE(put("hello").ok());
}

TEST_F(GcsStorageTest, ObjectWithoutChecksumIsReadBack) {
  replies_ = {FakeServer::response(200, "{}"), FakeServer::response(200, "hello")};
  EXPECT_TRUE(put("hello").ok());
  EXPECT_EQ(server_.lines().back(), "GET http://h/storage/v1/b/b/o/dir%2Fdb.gz?alt=media");
}

TEST_F(GcsStorageTest, ReturnsLastStoredVersion) {
  replies_ = {
      FakeServer::response(200, R"({"generation":"9","metadata":{"rqlite-auto-backup-id":"42"}})"),
      FakeServer::response(200, "{}"),
      FakeServer::response(404, R"({"error":{"code":404,"message":"No such object"}})")};
  EXPECT_EQ(**storage_.find("db"), (Stored{{42, ""}, "9"})) << "as rqlite writes it";
  EXPECT_EQ(**storage_.find("db"), Stored()) << "somebody has put the object there";
  EXPECT_EQ(*storage_.find("db"), std::nullopt);
}

TEST_F(GcsStorageTest, ARefusedTokenIsReplaced) {
  replies_ = {FakeServer::response(401, "no"), FakeServer::response(204)};
  EXPECT_TRUE(storage_.remove("x").ok());
  EXPECT_EQ(tokens_.seen().size(), 2u);
  replies_ = {FakeServer::response(401, "no")};
  EXPECT_THAT(storage_.remove("x").text(), HasSubstr("401"));
  EXPECT_EQ(server_.seen().size(), 4u);
}

TEST_F(GcsStorageTest, ListsAllPages) {
  replies_ = {FakeServer::response(200, R"({"items":[{"name":"dir/a"}],"nextPageToken":"n/1"})"),
              FakeServer::response(200, R"({"items":[{"name":"dir/b"}]})")};
  EXPECT_THAT(*storage_.list(), ElementsAre("dir/a", "dir/b"));
  EXPECT_THAT(server_.lines(),
              ElementsAre("GET http://h/storage/v1/b/b/o?delimiter=%2F&prefix=dir%2F",
                          "GET http://h/storage/v1/b/b/o?delimiter=%2F&prefix=dir%2F"
                          "&pageToken=n%2F1"));
}

TEST_F(GcsStorageTest, TellsAMissingRightToListFromFailures) {
  replies_ = {FakeServer::response(403), FakeServer::response(404)};
  EXPECT_TRUE(is_listing_denied(storage_.list().status()));
  EXPECT_EQ(storage_.list().status().code(), Code::kFailed);
}

// A bucket with one object, which replaces it only if the generation is right.
class Bucket {
 public:
  Result<curl::Response> answer(const FakeServer::Seen& seen) {
    const curl::Request& request = seen.request;
    if (request.method == "DELETE") {
      content_.reset();
      return FakeServer::response(204);
    }
    if (request.method == "POST") {
      const std::string condition = "ifGenerationMatch=" + std::to_string(generation_);
      if (!request.url.ends_with(condition)) return FakeServer::response(412);
      const std::size_t begin = seen.body.find("octet-stream\r\n\r\n") + 16;
      content_ = seen.body.substr(begin, seen.body.rfind("\r\n--") - begin);
      generation_++;
    }
    if (!content_) return FakeServer::response(404);
    if (request.url.ends_with("alt=media")) return FakeServer::response(200, *content_);
    return FakeServer::response(200, R"({"generation":")" + std::to_string(generation_) + R"("})");
  }
  [[nodiscard]] const std::optional<Bytes>& content() const { return content_; }

 private:
  std::optional<Bytes> content_;
  int generation_ = 0;
};

TEST(GcsFailuresTest, EachRequestIsRetriedAfterAnyFailure) {
  const std::vector<Result<curl::Response>> failures = failures_that_pass();
  for (std::size_t kind = 0; kind < failures.size(); kind++) {
    for (const bool late : {false, true}) {
      for (int at = 1, requests = at; at <= requests; at++) {
        SCOPED_TRACE("failure " + std::to_string(kind) + " of request " + std::to_string(at));
        SimFileSystem files;
        FakeClock clock;
        FakeSleeper sleeper{clock};
        Bucket bucket;
        requests = 0;
        const auto may_fail = [&](const FakeServer::Answer& answer) -> FakeServer::Answer {
          return [&, answer](const FakeServer::Seen& seen) {
            const bool fails = ++requests == at;
            if (fails && late) (void)answer(seen);
            return fails ? failures[kind] : answer(seen);
          };
        };
        FakeServer tokens{may_fail([](const FakeServer::Seen&) {
          return FakeServer::response(200, R"({"access_token":"t","expires_in":3599})");
        })};
        FakeServer server{
            may_fail([&](const FakeServer::Seen& seen) { return bucket.answer(seen); })};
        GcsStorage storage(
            {.bucket = "b", .name = "db", .endpoint = "http://h"},
            GoogleToken(
                [] { return ServiceAccount{"me", test_key_pem(), "http://127.0.0.1:1/token"}; },
                with_retries(tokens.send(), clock, sleeper), clock),
            with_retries(server.send(), clock, sleeper));
        auto file = files.open("/backup", FileSystem::Open::kCreateOrTruncate);
        ASSERT_TRUE((*file)->write(0, "hello").ok());
        for (const char* cluster : {"first", "second"}) {
          const Result<std::optional<Stored>> last = storage.find("db");
          ASSERT_TRUE(last.ok()) << last.error().text();
          const Status stored = storage.put("db", **file, {7, cluster}, *last);
          ASSERT_TRUE(stored.ok()) << stored.text();
          ASSERT_EQ(bucket.content(), "hello");
        }
      }
    }
  }
}

}  // namespace
}  // namespace rqlite::backup
