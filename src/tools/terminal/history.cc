#include "tools/terminal/history.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <utility>

#include "common/base/text.h"

namespace rqlite::terminal {

History::History(std::string path, std::size_t entries_max)
    : path_(std::move(path)), entries_max_(entries_max) {
  std::ifstream file(path_);
  for (std::string line; std::getline(file, line);) add(line);
}

std::size_t History::limit_of(const char* value) {
  constexpr std::size_t kDefault = 100;
  if (value == nullptr) return kDefault;
  const std::int64_t number = to_number<std::int64_t>(value).value_or(kDefault);
  return static_cast<std::size_t>(std::max<std::int64_t>(number, 0));
}

void History::add(std::string_view line) {
  if (line.empty() || (!entries_.empty() && entries_.back() == line)) return;
  entries_.emplace_back(line);
}

void History::save() const {
  if (path_.empty()) return;
  std::error_code error;
  if (entries_max_ == 0) {
    std::filesystem::remove(path_, error);
    return;
  }
  // Statements may have passwords. A file that rqlite's shell has created is readable for all.
  const int created = ::open(path_.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (created >= 0) ::close(created);
  std::ofstream file(path_, std::ios::trunc);
  if (std::filesystem::is_regular_file(path_, error)) {
    std::filesystem::permissions(path_, std::filesystem::perms(0600), error);
  }
  const std::size_t count = std::min(entries_.size(), entries_max_);
  for (std::size_t i = entries_.size() - count; i < entries_.size(); i++) {
    file << entries_[i] << '\n';
  }
}

void HistorySearch::begin_unless_shown(const std::string& shown) {
  if (is_begun_ && shown == found_) return;
  is_begun_ = true;
  typed_ = found_ = shown;
  at_ = history_.entries().size();
}

std::optional<std::string> HistorySearch::previous(const std::string& shown) {
  begin_unless_shown(shown);
  for (std::size_t i = at_; i > 0; i--) {
    const std::string& entry = history_.entries()[i - 1];
    if (!entry.starts_with(typed_) || entry == found_) continue;
    at_ = i - 1;
    return found_ = entry;
  }
  return std::nullopt;
}

std::optional<std::string> HistorySearch::next(const std::string& shown) {
  begin_unless_shown(shown);
  const std::size_t count = history_.entries().size();
  if (at_ == count) return std::nullopt;
  for (std::size_t i = at_ + 1; i < count; i++) {
    const std::string& entry = history_.entries()[i];
    if (!entry.starts_with(typed_) || entry == found_) continue;
    at_ = i;
    return found_ = entry;
  }
  at_ = count;
  return found_ = typed_;
}

}  // namespace rqlite::terminal
