#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "storage/command/request.h"
#include "storage/sqlite/error.h"
#include "storage/sqlite/statement.h"

namespace rqlite::execution {

// Binds a client's values to the parameters of the statements of one text: positional ones by
// index, named ones to :name, @name and $name. Each statement takes as many values as it has
// parameters, and named values apply to all statements. Of two values with one name, the last
// counts.
//
// In a native request, each parameter needs one value, and each value a parameter. A name may have
// its prefix.
//
// No budget counts this work and nothing can interrupt it, so it must stay close to linear.
class Binder {
 public:
  // Whether the error for too few values says how many there are in total, or how many are left.
  enum class Shortage : std::uint8_t { kTellsAll, kTellsRest };

  // `values` must outlive *this, and the runs of the statements.
  Binder(std::span<const command::Parameter> values, bool is_native, Shortage shortage)
      : values_(values), is_native_(is_native), shortage_(shortage) {}

  // Call it for each statement of the text, in order.
  sqlite::Error bind(sqlite::Statement& statement);

 private:
  struct Named {
    const command::Parameter* value;
    bool is_taken = false;  // by a parameter of the current statement, in a native request
  };

  sqlite::Error collect_names();
  // Null if no value has this name.
  Named* find(std::string_view name);
  sqlite::Error bind_next(sqlite::Statement& statement);
  sqlite::Error bind_exactly(sqlite::Statement& statement);

  const std::span<const command::Parameter> values_;
  const bool is_native_;
  const Shortage shortage_;

  bool has_begun_ = false;
  std::vector<Named> named_;    // sorted by name, each once
  std::size_t positional_ = 0;  // how many values have no name
  std::size_t used_ = 0;        // by earlier statements
};

}  // namespace rqlite::execution
