// Server-sent events, in pieces of the size that the first byte says and as a whole.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/base/check.h"
#include "tools/output/event_reader.h"

namespace {

std::string seen(std::string_view text, std::size_t piece) {
  constexpr std::size_t kBytesMax = 100;
  rqlite::output::EventReader reader(kBytesMax);
  std::string events;
  for (std::size_t at = 0; at < text.size(); at += piece) {
    const rqlite::Status status = reader.read(text.substr(at, piece), [&](const auto& event) {
      CHECK(event.data.size() <= kBytesMax);
      events += "[" + event.name + "|" + event.data + "]";
      return rqlite::Status();
    });
    if (!status.ok()) return events + status.text();
  }
  return events;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string_view text(reinterpret_cast<const char*>(data + 1), size - 1);
  CHECK(seen(text, text.size() + 1) == seen(text, 1 + data[0]));
  return 0;
}
