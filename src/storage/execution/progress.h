#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "common/base/status.h"
#include "storage/execution/writer.h"

namespace rqlite::execution {

// How far a request that runs alone has come. What it has committed stays, whatever happens to the
// rest: if the disk is full, the request goes on from there later, and an error of the whole
// request says which of its statements are stored.
class Progress {
 public:
  // A place between two SQL statements. A client's statement is a text, which may have several.
  struct Place {
    std::size_t texts = 0;    // before it
    std::size_t results = 0;  // of these; an empty text has none
    std::size_t offset = 0;   // in the next text
    std::size_t used = 0;     // parameters of that text that are bound already
  };

  // `writer` must outlive *this.
  explicit Progress(Writer& writer) : writer_(writer), mark_(writer.mark()) {}

  // The request has come to `place`. Without an open transaction, it never has to go back further.
  // `failed`: the text before it did not run to its end.
  void reach(const Place& place, bool failed = false);
  // Rolls back to the last such place, from which the request can go on. kFailed if something after
  // it is committed.
  Status go_back();
  [[nodiscard]] const Place& place() const { return place_; }
  // Whether the request is still at its beginning.
  [[nodiscard]] bool is_at_start() const { return place_.texts == 0 && place_.offset == 0; }

  // The numbers of the texts that changed something, as in ". Stored: statements 1, 3 to 5"; empty
  // if none did.
  [[nodiscard]] std::string stored() const;

 private:
  struct Range {
    std::size_t first;  // from 1
    std::size_t last;
    bool is_part;  // only the beginning of `last` is stored
  };

  Writer& writer_;
  Place place_;
  Writer::Mark mark_;  // at `place_`, as are the next two
  std::uint32_t commits_ = writer_.connection().commits();
  std::size_t captured_ = writer_.captured();
  std::vector<Range> stored_;
};

}  // namespace rqlite::execution
