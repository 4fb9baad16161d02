#include "tools/output/event_reader.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace rqlite::output {
namespace {

std::string events_in(std::string_view text, std::size_t piece_bytes) {
  EventReader reader(20);
  std::string seen;
  for (std::size_t at = 0; at < text.size(); at += piece_bytes) {
    const Status status = reader.read(text.substr(at, piece_bytes), [&](const auto& event) {
      seen += "[" + event.name + "|" + event.data + "]";
      return event.name == "last" ? invalid("enough") : Status();
    });
    if (!status.ok()) return seen + status.text();
  }
  return seen;
}

TEST(EventReaderTest, ReadsWholeEventsFromPiecesOfAnySize) {
  constexpr std::string_view kStream =
      "retry: 1000\n\n:\nevent: e\r\ndata: a:b\r\n\r\ndata:1\ndata\ndata:  2\n\ndata: half\n";
  for (std::size_t bytes = 1; bytes <= kStream.size(); bytes++) {
    EXPECT_EQ(events_in(kStream, bytes), "[e|a:b][|1\n\n 2]") << bytes;
  }
}

TEST(EventReaderTest, StopsAtTheFirstError) {
  EXPECT_EQ(events_in("event: last\ndata: 1\n\ndata: 2\n\n", 99), "[last|1]enough");
}

TEST(EventReaderTest, RefusesLargeEvents) {
  EXPECT_EQ(events_in(std::string(21, 'x'), 1), "an event has more than 20 bytes");
  EXPECT_EQ(events_in("data: 123456789\ndata: 123456789\n", 99), "an event has more than 20 bytes");
}

}  // namespace
}  // namespace rqlite::output
