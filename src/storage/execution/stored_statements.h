#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace rqlite::execution {

// Which statements a request that runs alone has committed, for an error of the whole request. A
// client's statement is a text, which may have several SQL statements.
class StoredStatements {
 public:
  // `commits`, here and below: the connection's count.
  explicit StoredStatements(std::uint32_t commits = 0) : commits_(commits) {}

  enum class Text : std::uint8_t { kGoesOn, kEnded, kFailed };
  // Call when an SQL statement has left no transaction open. `texts`: how many precede its own.
  void reach(std::size_t texts, Text text, std::uint32_t commits);

  [[nodiscard]] bool empty() const { return stored_.empty(); }
  // The numbers of the texts that changed something, as in ". Stored: statements 1, 3 to 5"; empty
  // if none did.
  [[nodiscard]] std::string to_text() const;

 private:
  struct Range {
    std::size_t first;  // from 1
    std::size_t last;
    bool is_part;  // only the beginning of `last` is stored
  };

  // At the last call of reach().
  std::size_t ended_texts_ = 0;
  std::uint32_t commits_;
  std::vector<Range> stored_;
};

}  // namespace rqlite::execution
