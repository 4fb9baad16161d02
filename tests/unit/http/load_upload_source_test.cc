#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <utility>

#include "api/http/admin/load.h"
#include "fakes/sim_file_system.h"

namespace rqlite::http {
namespace {

// Runs its work only when run() is called.
class LateExecutor final : public Executor {
 public:
  void post(std::move_only_function<void()> work) override { waiting_.push_back(std::move(work)); }
  void run() {
    while (!waiting_.empty()) {
      std::move_only_function<void()> next = std::move(waiting_.front());
      waiting_.pop_front();
      next();
    }
  }

 private:
  std::deque<std::move_only_function<void()>> waiting_;
};

class UploadSourceTest : public testing::Test {
 protected:
  // An upload that is completely in its file.
  std::shared_ptr<Upload> upload(const Bytes& body) {
    auto upload = std::make_shared<Upload>(worker_, files_, "/scratch");
    upload->write(body, [](const Status& status) { EXPECT_TRUE(status.ok()); });
    worker_.run();
    return upload;
  }

  SimFileSystem files_;
  LateExecutor worker_;
};

TEST_F(UploadSourceTest, GivesAllOfItPieceByPiece) {
  Bytes body(3 * Upload::kMemoryBytes, 'x');
  body += "end";
  const auto source = source_of(upload(body));
  Bytes got;
  for (bool more = true; more;) {
    source->next([&](Result<Bytes> piece) {
      ASSERT_TRUE(piece.ok());
      more = !piece->empty();
      got += *piece;
    });
    worker_.run();
  }
  EXPECT_EQ(got, body);
}

TEST_F(UploadSourceTest, OnlyADatabaseIsSyncedWhileItArrives) {
  for (const bool is_database : {false, true}) {
    const auto body = upload(is_database ? "SQLite format 3" : "CREATE TABLE t(v);");
    for (int i = 0; i < 20; i++) {
      body->write(Bytes(1 << 20, ' '), [](const Status& status) { EXPECT_TRUE(status.ok()); });
    }
    worker_.run();
    EXPECT_EQ(files_.most_bytes_in_a_sync() >> 20, is_database ? 8u : 0u);
  }
}

// The receiving leader dies while the next piece is read.
TEST_F(UploadSourceTest, SourceLivesUntilRequestedPieceIsRead) {
  auto source = source_of(upload(Bytes(2 * Upload::kMemoryBytes, 'x')));
  const std::weak_ptr<net::BodySource> kept = source;
  bool came = false;
  source->next([&came](const Result<Bytes>&) { came = true; });
  source.reset();
  EXPECT_FALSE(kept.expired());
  worker_.run();
  EXPECT_TRUE(came);
  EXPECT_TRUE(kept.expired());
}

}  // namespace
}  // namespace rqlite::http
