#include "common/base/log_queue.h"

#include <gtest/gtest.h>

#include <chrono>
#include <latch>
#include <string>

namespace rqlite {
namespace {

using namespace std::chrono_literals;

std::string note_of_dropped(std::uint64_t count) { return std::to_string(count) + " dropped\n"; }

TEST(LogQueueTest, LineIsWrittenWhenTheCallReturns) {
  std::string log;
  LogQueue queue({.write = [&log](std::string_view lines) { log += lines; },
                  .note_of_dropped = note_of_dropped,
                  .bytes_max = 1,
                  .timeout = 1h});
  queue.add("one\n");
  EXPECT_EQ(log, "one\n");
  queue.add("two\n");
  EXPECT_EQ(log, "one\ntwo\n");
}

TEST(LogQueueTest, StalledReaderCostsTheLinesBeyondTheBound) {
  std::string log;
  std::latch is_writing(1);
  std::latch reader_returns(1);
  {
    const auto write = [&](std::string_view lines) {
      if (log.empty()) is_writing.count_down();
      reader_returns.wait();
      log += lines;
    };
    LogQueue queue(
        {.write = write, .note_of_dropped = note_of_dropped, .bytes_max = 10, .timeout = 0s});
    queue.add("first\n");
    is_writing.wait();
    for (const char* line : {"two\n", "six\n", "too long\n", "a\n"}) queue.add(line);
    EXPECT_EQ(queue.dropped_lines(), 2U);
    reader_returns.count_down();
  }
  EXPECT_EQ(log, "first\ntwo\nsix\n2 dropped\n");
}

}  // namespace
}  // namespace rqlite
