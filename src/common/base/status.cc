#include "common/base/status.h"

#include <cerrno>
#include <cstring>

#include "common/base/text.h"

namespace rqlite {

Status Status::with_context(std::string_view what) const {
  if (ok()) return {};
  return {code_, std::string(what) + ": " + text_};
}

bool is_no_room(int error) { return error == ENOSPC || error == EDQUOT || error == EFBIG; }

Status status_from_errno(std::string_view what, int error) {
  // "No such file or directory" reads better in lower case after a colon.
  char buffer[128];
  std::string text = strerror_r(error, buffer, sizeof buffer);
  if (!text.empty()) text[0] = to_lower(text[0]);
  return {is_no_room(error) ? Code::kDiskFull : Code::kFailed, std::string(what) + ": " + text};
}

Status failed_sync(std::string_view what, int error) {
  return {Code::kFailed, status_from_errno(what, error).text()};
}

}  // namespace rqlite
