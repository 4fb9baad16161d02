#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "common/base/result.h"
#include "services/history/point.h"
#include "services/history/row_authors.h"
#include "storage/execution/request_effect.h"
#include "storage/sqlite/connection.h"

namespace rqlite::undo {

// One request that has run.
struct PastWrite {
  history::WriteId id;
  const execution::RequestEffect& effect;
  std::optional<history::WriteRange> undoes = std::nullopt;  // if it is an undo that has succeeded
  bool is_failed_undo = false;  // one transaction, of which nothing is left
};

// What history knows of the write that is undone, and of the later ones. Its methods block.
class Past {
 public:
  virtual ~Past() = default;

  // Each shows the same state as long as *this exists.
  virtual sqlite::Connection& before() = 0;
  virtual sqlite::Connection& after() = 0;
  // A new writer on the second state, with foreign keys off. Close it before *this, and commit
  // nothing.
  virtual Result<std::unique_ptr<sqlite::Connection>> open_scratch() = 0;
  // Null unless the range has writes of other users, which must stay.
  [[nodiscard]] virtual const history::RowAuthors* authors() const { return nullptr; }

  using Visit = std::function<void(const PastWrite&)>;
  // Visits the requests between these two states, in order.
  virtual Status read_undone(const Visit& visit) = 0;
  // The same for those from `from` up to the first state. Returns false if history lacks some.
  virtual Result<bool> read_earlier(history::Point from, const Visit& visit) = 0;
  // Visits the later ones that are applied, except for those of earlier calls. Returns false if a
  // load or a gap hides some.
  virtual Result<bool> read_later(const Visit& visit) = 0;
};

}  // namespace rqlite::undo
