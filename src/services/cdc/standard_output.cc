#include "services/cdc/standard_output.h"

#include <poll.h>

#include <algorithm>
#include <cerrno>
#include <climits>

namespace rqlite::cdc {
namespace {

// How soon cancel() is seen.
constexpr int kLookEveryMilliseconds = 100;
// A pipe or socket that is ready takes this much at once. So no write waits for the reader, though
// the descriptor blocks: others share it, and would notice if it did not.
constexpr std::size_t kBytesMax = PIPE_BUF;

}  // namespace

Status StandardOutput::send(const Bytes& body) {
  const Bytes line = (is_in_line_ ? "\n" : "") + body + "\n";
  for (std::size_t at = 0; at < line.size();) {
    if (is_cancelled_) return {Code::kUnavailable, "cancelled"};
    pollfd output{.fd = descriptor_, .events = POLLOUT, .revents = 0};
    if (::poll(&output, 1, kLookEveryMilliseconds) == 0) continue;
    const ssize_t written =
        ::write(descriptor_, line.data() + at, std::min(line.size() - at, kBytesMax));
    if (written < 0 && errno != EINTR && errno != EAGAIN) {
      return status_from_errno("standard output", errno);
    }
    if (written <= 0) continue;
    at += static_cast<std::size_t>(written);
    is_in_line_ = at < line.size();
  }
  return {};
}

}  // namespace rqlite::cdc
