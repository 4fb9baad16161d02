#include "services/queue/letters/failure_log.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/base/json_text.h"
#include "services/queue/due.h"
#include "storage/command/request.h"
#include "storage/execution/slow_log.h"

namespace rqlite::queue {
namespace {

constexpr std::size_t kLoggedErrorBytesMax = 300;
constexpr std::size_t kLoggedUsersMax = 3;

// Such as ` of user "a"`, or ` of users "a", "b", "c" and others`. Empty if none has a name.
std::string whose(const TopList& users) {
  const std::vector<TopList::Entry> highest = users.highest(kLoggedUsersMax + 1);
  std::vector<std::string> names;
  for (const auto& [name, count] : highest) {
    if (!name.empty() && names.size() < kLoggedUsersMax) names.push_back(json_string(name));
  }
  if (names.empty()) return "";
  return fmt::format(" of user{} {}{}", names.size() == 1 ? "" : "s", fmt::join(names, ", "),
                     names.size() < highest.size() ? " and others" : "");
}

}  // namespace

bool FailureLog::note(const command::RequestResult& result, BytesView batch) {
  if (result.ok()) return false;
  const BytesView user = command::RequestReader(command::first_request(batch)).user().name;
  bool is_due = !result.error.empty() && !result.has_lost_results() && count(result.error, user);
  for (const command::StatementResult& each : result.statements) {
    if (!each.error.empty()) is_due |= count(each.error, user);
  }
  return is_due;
}

bool FailureLog::count(std::string_view error, std::string_view user) {
  error = error.substr(0, kLoggedErrorBytesMax);
  MutexLock lock(mutex_);
  auto known = errors_.find(error);
  if (known == errors_.end()) {
    known = errors_.emplace(errors_.size() < kErrorsMax ? error : "other errors", Repeats()).first;
  }
  known->second.users.add(user, 1);
  return known->second.count++ == 0 && known->second.due == TimePoint::min();
}

std::optional<TimePoint> FailureLog::due() {
  MutexLock lock(mutex_);
  std::optional<TimePoint> next;
  for (const auto& [error, repeats] : errors_) next = earlier(next, repeats.due);
  return next;
}

std::vector<std::string> FailureLog::take_lines(TimePoint now) {
  MutexLock lock(mutex_);
  std::erase_if(errors_, [now](const auto& each) {
    return each.second.due <= now && each.second.count == 0;
  });
  std::vector<std::string> lines;
  for (auto& [error, repeats] : errors_) {
    if (repeats.due > now) continue;
    lines.push_back(fmt::format("{}{} {}{}{} failed (see {}): {}", repeats.count,
                                repeats.due == TimePoint::min() ? "" : " more", what_,
                                repeats.count == 1 ? "" : "s", whose(repeats.users), route_,
                                execution::one_line(error, kLoggedErrorBytesMax)));
    repeats = {.due = now + kInterval};
  }
  return lines;
}

}  // namespace rqlite::queue
