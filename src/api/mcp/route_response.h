#pragma once

#include <cstddef>

#include "common/base/bytes.h"
#include "common/net/message.h"

namespace rqlite::mcp {

inline constexpr std::size_t kResultBytesMax = 32 << 10;

// What a tool keeps of its route's response: the start of the body, and an outline of all of it,
// because errors and the index of a write follow any number of rows. Not thread-safe.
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

  // The first kResultBytesMax bytes of the body, and whether more followed.
  [[nodiscard]] BytesView start() const { return start_; }
  [[nodiscard]] bool is_cut() const { return is_cut_; }

  // If the body is a JSON object, these two are valid JSON or empty, wherever the body was cut.
  //
  // start() up to its last complete list or object.
  [[nodiscard]] Bytes closed_start() const;
  // The body without its rows: {"results":[{"columns":[],"values":[]}],"raft_index":7}.
  [[nodiscard]] Bytes outline() const;

 private:
  // Returns whether the outline keeps the character.
  bool step(char c);

  int status_;
  bool is_replayed_ = false;
  bool is_not_stored_ = false;
  bool is_cut_ = false;
  Bytes start_;
  Bytes outline_;
  // Their sizes after their last closing bracket.
  std::size_t start_closed_ = 0;
  std::size_t outline_closed_ = 0;

  std::ptrdiff_t depth_ = 0;
  bool in_string_ = false;
  bool is_escaped_ = false;
};

}  // namespace rqlite::mcp
