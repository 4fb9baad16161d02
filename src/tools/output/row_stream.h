#pragma once

#include <cstddef>
#include <functional>
#include <utility>

#include "common/base/bytes.h"
#include "common/base/status.h"
#include "tools/output/results.h"

namespace rqlite::output {

// Takes the rows of the first result out of a response while it arrives, so that a result of any
// size needs little memory. What is left is a response with the last rows, and with all that
// follows them, such as an error. A small response stays as it is.
class RowStream {
 public:
  // Gets the columns, and the next rows. Its error ends the stream.
  using OnRows = std::function<Status(const SqlResult&)>;

  explicit RowStream(OnRows on_rows, std::size_t part_bytes = std::size_t{256} << 10)
      : on_rows_(std::move(on_rows)), part_bytes_(part_bytes) {}

  // Takes the next piece of the body.
  Status add(BytesView piece);
  // Call it after the last piece.
  Bytes take_rest() { return std::move(body_); }

 private:
  // Moves `scanned_` on, and notes where rows begin.
  void scan();

  const OnRows on_rows_;
  const std::size_t part_bytes_;
  Bytes body_;
  // Places in `body_`. The last two are 0 until the first result has shown a row.
  std::size_t scanned_ = 0;
  std::size_t first_row_ = 0;
  std::size_t last_row_ = 0;
  // At `scanned_`: the open objects and lists, and whether a string is open.
  int depth_ = 0;
  bool is_in_string_ = false;
  bool has_passed_rows_ = false;
};

}  // namespace rqlite::output
