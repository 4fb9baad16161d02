#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/clock.h"
#include "common/base/mutex.h"
#include "common/base/top_list.h"
#include "storage/command/result.h"

namespace rqlite::queue {

// Decides what the log says about failed writes without a client: each distinct error at once, and
// then its count once in each kInterval. A line names the users with the most such errors.
//
// Bound: beyond kErrorsMax errors at a time, all further ones share a line. Thread-safe.
class FailureLog {
 public:
  static constexpr std::chrono::minutes kInterval{1};
  static constexpr std::size_t kErrorsMax = 100;

  // The lines name `what` has failed, and the route with the details. Both are constants.
  explicit FailureLog(const char* what = "queued statement", const char* route = "/db/queue")
      : what_(what), route_(route) {}

  // These count errors, and return whether a line has become due. `batch` has the one request.
  bool note(const command::RequestResult& result, BytesView batch = {}) EXCLUDES(mutex_);
  bool count(std::string_view error, std::string_view user = {}) EXCLUDES(mutex_);
  [[nodiscard]] std::optional<TimePoint> due() EXCLUDES(mutex_);
  // Returns the lines that are due.
  std::vector<std::string> take_lines(TimePoint now) EXCLUDES(mutex_);

 private:
  struct Repeats {
    std::uint64_t count = 0;  // since the last line
    TimePoint due = TimePoint::min();
    TopList users = {};  // likewise since the last line
  };

  const char* const what_;
  const char* const route_;
  Mutex mutex_;
  std::map<std::string, Repeats, std::less<>> errors_ GUARDED_BY(mutex_);
};

}  // namespace rqlite::queue
