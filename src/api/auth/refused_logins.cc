#include "api/auth/refused_logins.h"

#include <fmt/format.h>

#include <utility>

#include "common/base/bytes.h"
#include "common/base/json_text.h"

namespace rqlite::auth {
namespace {

using namespace std::chrono_literals;

constexpr auto kBetweenReports = 1min;
// Clients choose the names, and their length.
constexpr std::size_t kNameBytesMax = 64;

std::string requests(std::uint64_t count) {
  return count == 1 ? "a request" : fmt::format("{} requests", count);
}

}  // namespace

void RefusedLogins::add(std::string_view user, std::string_view client, std::string_view why) {
  Refusal who(user.substr(0, kNameBytesMax), client, why);
  const MutexLock lock(mutex_);
  if (const auto known = counts_.find(who); known != counts_.end()) {
    known->second++;
  } else if (counts_.size() < kNamedMax) {
    counts_.emplace(std::move(who), 1);
  } else {
    others_++;
  }
}

std::vector<std::string> RefusedLogins::take(TimePoint now) {
  const MutexLock lock(mutex_);
  if (counts_.empty() || (told_ && now - *told_ < kBetweenReports)) return {};
  told_ = now;
  std::vector<std::string> lines;
  for (const auto& [who, count] : std::exchange(counts_, {})) {
    const auto& [name, client, why] = who;
    Bytes user;
    if (!name.empty()) append_json_string(user = " of user ", name);  // keeps it on one line
    lines.push_back(fmt::format("refused {}{} from {}: {}", requests(count), user, client,
                                why.empty() ? "wrong password, or no permission" : why));
  }
  if (const std::uint64_t others = std::exchange(others_, 0); others > 0) {
    lines.push_back(fmt::format("refused {} of other users or clients", requests(others)));
  }
  return lines;
}

}  // namespace rqlite::auth
