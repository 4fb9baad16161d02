#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rqlite::terminal {

// The lines that were typed, in this session and earlier ones.
class History {
 public:
  // Reads the file at `path`, one entry per line; an empty path stands for no file. Keeps the last
  // `entries_max` entries. If that is 0, save() deletes the file.
  History(std::string path, std::size_t entries_max);

  // The limit that the value of RQLITE_HISTFILESIZE stands for; the default if there is none, or if
  // it is not a number.
  static std::size_t limit_of(const char* value);

  // Adds an entry, unless it is the same as the last one.
  void add(std::string_view line);
  // Writes the file. A failure is not worth a message.
  void save() const;

  [[nodiscard]] const std::vector<std::string>& entries() const { return entries_; }

 private:
  const std::string path_;
  const std::size_t entries_max_;
  std::vector<std::string> entries_;
};

// Goes back and forth through the entries that begin with the text that was typed.
class HistorySearch {
 public:
  // `history` must outlive *this.
  explicit HistorySearch(const History& history) : history_(history) {}

  // The entry before or after the one that `shown`, the current line, comes from; nullopt if there
  // is none. If the line was changed since the last call, the search begins anew with it.
  std::optional<std::string> previous(const std::string& shown);
  std::optional<std::string> next(const std::string& shown);

 private:
  void begin_unless_shown(const std::string& shown);

  const History& history_;
  std::string typed_;
  std::string found_;   // what the last call returned
  std::size_t at_ = 0;  // in the entries; their number: the typed text
  bool is_begun_ = false;
};

}  // namespace rqlite::terminal
