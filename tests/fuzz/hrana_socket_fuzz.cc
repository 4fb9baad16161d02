// The messages of a WebSocket, one on each line: all responses are JSON, and the session ends.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "../unit/hrana/scripted_socket.h"
#include "common/base/check.h"
#include "common/json/json.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace rqlite;
  std::vector<Bytes> messages;
  for (BytesView rest(reinterpret_cast<const char*>(data), size); !rest.empty();) {
    const std::size_t end = std::min(rest.find('\n'), rest.size());
    messages.emplace_back(rest.substr(0, end));
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  const auto socket = std::make_shared<hrana::ScriptedSocket>();
  socket->open();
  const std::vector<Bytes> responses = socket->exchange(messages);
  CHECK(responses.size() == messages.size() || socket->closed_with);
  for (const Bytes& each : responses) CHECK(check_json(each).ok());
  socket->disconnect();
  CHECK(socket->closed_with && socket.use_count() == 1);
  return 0;
}
