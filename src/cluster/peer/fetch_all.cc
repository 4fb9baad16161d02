#include "cluster/peer/fetch_all.h"

#include <optional>
#include <utility>

#include "common/base/clock.h"
#include "common/base/pause.h"

namespace rqlite::peer {
namespace {

using namespace std::chrono_literals;

constexpr auto kStep = 20ms;  // between checks for a stop

}  // namespace

std::vector<net::CallResult> fetch_all(net::Client& client, std::vector<net::Call> calls,
                                       std::size_t bytes_max, std::chrono::nanoseconds patience,
                                       const std::function<bool()>& stop_is_wanted) {
  struct UnderWay {
    Awaited<net::CallResult> result;
    net::CallHandle handle;
  };
  std::vector<UnderWay> under_way;
  for (net::Call& call : calls) {
    const Awaited<net::CallResult> result;
    under_way.push_back({result, client.fetch(std::move(call), bytes_max, result.taker())});
  }
  const TimePoint deadline = later(std::chrono::steady_clock::now(), patience);
  std::vector<net::CallResult> results;
  for (UnderWay& each : under_way) {
    std::optional<net::CallResult> result;
    while (!(result = each.result.wait_for(kStep))) {
      if (std::chrono::steady_clock::now() >= deadline || stop_is_wanted()) each.handle.give_up();
    }
    results.push_back(std::move(*result));
  }
  return results;
}

}  // namespace rqlite::peer
