#include "storage/snapshot/main_copy.h"

#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <utility>

#include "fakes/sim_file_system.h"

namespace rqlite::snapshot {
namespace {

// Runs the work when the test says so.
class LaterExecutor final : public Executor {
 public:
  void post(std::move_only_function<void()> work) override { waiting_.push_back(std::move(work)); }
  // Returns how much there was.
  int run_all() {
    int count = 0;
    for (; !waiting_.empty(); waiting_.pop_front(), count++) waiting_.front()();
    return count;
  }

 private:
  std::deque<std::move_only_function<void()>> waiting_;
};

class MainCopyTest : public ::testing::Test {
 protected:
  // A copy of a main file of `size` bytes.
  std::shared_ptr<File> a_copy(std::size_t size) {
    EXPECT_TRUE(files_.replace_file("/main", Bytes(size, 'x')).ok());
    auto main = files_.open("/main", FileSystem::Open::kReadOnly);
    auto copy = copy_main_file(files_, "/copy", **main, [] { return true; });
    EXPECT_TRUE(copy.ok()) << copy.error().text();
    EXPECT_EQ(*(*copy)->size(), size);
    seen_ = UnreadCopies::watch(unread_, std::move(*copy));
    return seen_;
  }

  SimFileSystem files_;
  LaterExecutor copier_;
  std::shared_ptr<UnreadCopies> unread_ = std::make_shared<UnreadCopies>(copier_);
  std::shared_ptr<File> seen_;
};

TEST_F(MainCopyTest, ACopyIsEmptiedByTheCopierAfterItsLastReader) {
  File* const copy = a_copy(10 << 20).get();
  EXPECT_EQ(copier_.run_all(), 0) << "it still has a reader";
  seen_ = nullptr;
  EXPECT_EQ(*copy->size(), 10u << 20) << "the reader's thread must not block";
  EXPECT_EQ(copier_.run_all(), 1);
}

TEST_F(MainCopyTest, ACopyMayOutliveTheCopier) {
  a_copy(10 << 20);
  unread_->forget();
  unread_ = nullptr;
  seen_ = nullptr;
  EXPECT_EQ(copier_.run_all(), 0);
}

TEST_F(MainCopyTest, UnusedCopyIsCancelled) {
  ASSERT_TRUE(files_.replace_file("/main", Bytes(3 << 20, 'x')).ok());
  auto main = files_.open("/main", FileSystem::Open::kReadOnly);
  int pieces = 0;
  const auto copy = copy_main_file(files_, "/copy", **main, [&] { return ++pieces < 3; });
  EXPECT_EQ(copy.status().code(), Code::kUnavailable);
  EXPECT_EQ(pieces, 3);
  EXPECT_FALSE(*files_.exists("/copy"));
}

}  // namespace
}  // namespace rqlite::snapshot
