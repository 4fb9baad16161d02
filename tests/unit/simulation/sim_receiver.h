#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/base/bytes.h"

namespace rqlite::simulation {

// The program that receives the captured changes.
//
// Promises: it gets the rows of all entries in order, and misses none. It may get them again, with
// the same content, whichever member sends them, and however they are spread over requests.
class SimReceiver {
 public:
  // Takes a request in. Returns what is wrong with it; empty if nothing is.
  std::string take(BytesView body);
  // How often the row `seq` was inserted into the table w.
  [[nodiscard]] int inserts(std::uint64_t seq) const;
  // Likewise for the transaction `number`, and the table commits.
  [[nodiscard]] int commits(std::uint64_t number) const;

 private:
  struct Entry {
    std::vector<std::string> rows;
    bool is_whole = false;
  };

  // `from`: how many rows of the entry come before these.
  std::string take(std::uint64_t index, std::uint64_t from, BytesView rows, bool continues);

  std::map<std::uint64_t, Entry> entries_;
  std::map<std::uint64_t, int> inserts_;  // by seq
  std::map<std::uint64_t, int> commits_;  // by number
};

}  // namespace rqlite::simulation
