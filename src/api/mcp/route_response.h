#pragma once

#include <cstddef>

#include "common/base/bytes.h"
#include "common/net/message.h"

namespace rqlite::mcp {

inline constexpr std::size_t kResultBytesMax = 10'000;
// A result that would be too long shows at most so much of each value.
inline constexpr std::size_t kShortValueBytes = 200;

// What a tool keeps of its route's response. It leaves out the ends of strings and the rows that no
// result has space for. It keeps all else, because errors and the index of a write follow any
// number of rows. What it has cut is still too long for a result. Not thread-safe.
class RouteResponse {
 public:
  // `head` has the whole body, or its first piece.
  explicit RouteResponse(const net::Response& head);
  void append(BytesView piece);

  [[nodiscard]] int status() const { return status_; }
  // Whether it is the stored response to an earlier request with the same idempotency key.
  [[nodiscard]] bool is_replayed() const { return is_replayed_; }
  // Whether it says that nothing of a failed write is stored.
  [[nodiscard]] bool is_not_stored() const { return is_not_stored_; }

  // Whether it has more rows than a result can show.
  [[nodiscard]] bool is_full() const { return full_at_ > 0; }
  // Whether the body has ended inside its JSON.
  [[nodiscard]] bool is_partial() const { return depth_ > 0; }
  // A partial body that is_full() ends after a whole row, and gets its closing brackets.
  [[nodiscard]] Bytes body() const;

 private:
  void add_to_string(char c);
  void add_outside_strings(char c);

  int status_;
  bool is_replayed_ = false;
  bool is_not_stored_ = false;
  Bytes kept_;
  std::size_t full_at_ = 0;  // a size of `kept_`
  // As a result would count them, with short values.
  std::size_t bytes_of_statement_ = 0;
  std::size_t bytes_of_all_ = 0;

  std::ptrdiff_t depth_ = 0;
  bool drops_rows_ = false;  // up to the end of their list
  bool in_string_ = false;
  bool drops_text_ = false;  // up to the end of the string
  bool is_escaped_ = false;
  std::size_t string_bytes_ = 0;
  std::size_t escape_end_ = 0;  // no escape of the string goes beyond this value of string_bytes_
};

}  // namespace rqlite::mcp
