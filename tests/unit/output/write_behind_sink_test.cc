#include "tools/output/write_behind_sink.h"

#include <gtest/gtest.h>

#include <latch>
#include <string>
#include <string_view>

namespace rqlite::output {
namespace {

// Takes nothing until its reader returns, and then only so much.
struct PausedSink final : TextSink {
  void write(std::string_view more) override {
    reader_returns.wait();
    text += more;
  }
  [[nodiscard]] bool wants_more() const override { return text.size() < 4; }

  std::latch reader_returns{1};
  std::string text;
};

TEST(WriteBehindSinkTest, KeepsThePartsInOrderWhileTheReaderPauses) {
  PausedSink paused;
  {
    WriteBehindSink sink(paused, Nanos(0));
    for (const char* part : {"a", "b", "c"}) {
      sink.write(part);
      sink.flush();
    }
    paused.reader_returns.count_down();
  }
  EXPECT_EQ(paused.text, "abc");
}

TEST(WriteBehindSinkTest, NoticesAfterTheNextPartThatTheReaderHasGone) {
  PausedSink reader;
  reader.reader_returns.count_down();
  WriteBehindSink sink(reader, Nanos::max());
  sink.write("enough");
  sink.flush();
  sink.flush();
  EXPECT_FALSE(sink.wants_more());
}

}  // namespace
}  // namespace rqlite::output
