// What a client sends, in pieces of the size that the first byte says, with bodies that stay or are
// passed on as its lowest bit says; the bounds hold, what was counted is given back, and the same
// requests are accepted as if all had arrived at once.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/net/request_reader.h"

namespace {

using rqlite::net::Request;
using rqlite::net::RequestReader;
using rqlite::net::ServerLimits;
using Event = RequestReader::Event;

ServerLimits limits() {
  ServerLimits limits;
  limits.header_bytes_max = 4000;
  limits.header_lines_max = 50;
  limits.body_bytes_max = 10'000;
  return limits;
}

// What a handler gets to see.
struct Seen {
  std::vector<std::string> requests;
  std::string pieces;  // of the body that is being passed on
};

std::string text_of(const Request& head, const RequestReader::Message& message) {
  std::string text = head.method + " " + head.path + "?" + head.raw_query + "\n";
  for (const auto& field : message) {
    text += std::string(field.name_string()) + ": " + std::string(field.value()) + "\n";
  }
  return text + "\n" + message.body();
}

// False: the connection would end.
bool go_on(RequestReader& reader, bool pass_on, Seen& seen) {
  while (true) {
    switch (reader.next()) {
      case Event::kNeedsMore:
        return true;
      case Event::kHead:
        if (!reader.head()) return false;
        if (pass_on) {
          reader.pass_body_on();
        } else if (!reader.keep_body()) {
          CHECK(reader.refusal().status == 413);
          return false;
        }
        break;
      case Event::kPiece:
        seen.pieces += reader.take_piece();
        break;
      case Event::kWhole: {
        const std::optional<Request> head = reader.head();
        if (!head) return false;
        CHECK(!head->method.empty());
        const RequestReader::Message message = reader.take();
        // A read may bring a whole body, and what it brings is bounded.
        CHECK(!pass_on || message.body().size() <= 256 * 1024);
        seen.requests.push_back(text_of(*head, message) + std::exchange(seen.pieces, {}));
        reader.give_back();
        reader.begin();
        if (!reader.has_more()) return true;
        break;
      }
      case Event::kRefused:
        CHECK(reader.refusal().status >= 400);
        reader.drop();
        return false;
    }
  }
}

std::vector<std::string> accepted(std::string_view bytes, std::size_t piece, bool pass_on) {
  constexpr std::size_t kBudgetBytes = 200'000;
  rqlite::MemoryBudget budget(kBudgetBytes);
  Seen seen;
  {
    const ServerLimits bounds = limits();
    RequestReader reader(bounds, budget);
    reader.begin();
    bool goes_on = true;
    while (goes_on && !bytes.empty()) {
      const boost::asio::mutable_buffer room = reader.room();
      const std::size_t count = std::min({piece, bytes.size(), room.size()});
      bytes.copy(static_cast<char*>(room.data()), count);
      bytes.remove_prefix(count);
      reader.received(count);
      goes_on = go_on(reader, pass_on, seen);
      CHECK(budget.report().bytes <= kBudgetBytes);
    }
  }
  CHECK(budget.report().bytes == 0);
  return std::move(seen.requests);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string_view bytes(reinterpret_cast<const char*>(data + 1), size - 1);
  const bool pass_on = data[0] % 2 == 1;
  const std::vector<std::string> in_pieces = accepted(bytes, 1 + data[0] / 2, pass_on);
  // Near a limit, one read more or less decides.
  if (size < limits().header_bytes_max / 2) CHECK(in_pieces == accepted(bytes, size, pass_on));
  return 0;
}
