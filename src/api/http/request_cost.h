#pragma once

#include <cstddef>
#include <cstdint>

#include "common/base/bytes.h"

namespace rqlite::http {

// Estimates the bytes of memory that a request takes at its peak: while it is parsed, sent to the
// other members and applied, and while its results are formatted. docs/reference/limits.md has the
// main numbers.
//
// It reads the body once, and builds nothing from it, so the answer is known before the memory is
// needed. A body that is not valid gets an estimate, too, which covers its valid beginning. Rows
// and values that the statements compute are not in the body, and have their own limits.
class RequestCost {
 public:
  enum class Form {
    kSql,    // one text
    kList,   // JSON: a list of statements
    kHrana,  // JSON of libSQL's clients
    kRows,   // JSON objects, each of which becomes an INSERT
  };

  // `other_members`: how many get the request from this node. `counts_untouched`: as in
  // base/memory_limit.h.
  RequestCost(Form form, std::size_t other_members, bool counts_untouched);

  // For kRows: the same for a table whose name has up to `bytes`. Each row may repeat the name.
  [[nodiscard]] RequestCost with_table_name(std::size_t bytes) const;

  // The least for any body of this size.
  [[nodiscard]] std::uint64_t of_size(std::uint64_t bytes) const { return copies_ * bytes; }
  // May take memory for two copies of the body.
  [[nodiscard]] std::uint64_t of(BytesView body) const;

  // A shorter body always takes less than about a megabyte.
  static constexpr std::size_t kSmallBytes = 4 << 10;

 private:
  [[nodiscard]] std::uint64_t of_utf8(BytesView body) const;
  [[nodiscard]] std::uint64_t of_rows(BytesView body) const;

  const Form form_;
  const std::uint64_t copies_;  // of each byte
  std::uint64_t table_name_bytes_ = 0;
};

}  // namespace rqlite::http
