#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/result.h"
#include "services/history/base.h"
#include "services/history/entry.h"
#include "services/history/interval.h"
#include "services/history/point.h"

namespace rqlite::history {

// What a node's history had at one moment. Its methods read files, and block. They fail with
// kInvalid, and a text for the user, if history does not have what they are asked for, or has
// dropped it since; with kFailed if a file is corrupt.
struct Catalog {
  FileSystem* files = nullptr;
  std::vector<Interval> intervals;  // oldest first; not empty
  std::shared_ptr<File> main;       // the node's, which keeps changing

  // The last log entry that it covers, which need not be a write.
  [[nodiscard]] std::uint64_t last() const { return intervals.back().last; }
  // One of its intervals, and all later ones.
  [[nodiscard]] std::span<const Interval> from(const Interval& first) const {
    return {&first, intervals.data() + intervals.size()};
  }

  // The newest interval from whose base a replay reaches `point`.
  [[nodiscard]] Result<const Interval*> interval_of(Point point) const;
  // Also checks that the state is in history, and that a named request exists.
  [[nodiscard]] Result<Point> resolve(const Target& target) const;

  // Visits the entries after `after`, up to `through`. Fails at a load or a gap between the two,
  // once it has visited the entries before it.
  [[nodiscard]] Status read(std::uint64_t after, std::uint64_t through,
                            const EntryVisitor& visit) const;
  // The digest of the state after the entry at `index`.
  [[nodiscard]] Result<Digest> digest_at(std::uint64_t index) const;
};

// A node's history, while the node runs or after it has stopped.
class Source {
 public:
  virtual ~Source() = default;

  // Has all that is applied. Blocks. Fails with kInvalid, and says why, if there is no history.
  virtual Result<Catalog> catalog() = 0;
  // A copy of the database takes, or if negative gives back, so much of the node's disk. History
  // does not shrink for it, or it could drop what the copy is for.
  virtual void note_copy(std::int64_t /*bytes*/) {}
  // A copy shares its blocks with the database, so deleting it may free nothing.
  virtual void note_shared_blocks() {}
  // The disk space that the next snapshot may need for old pages, and that copies must leave.
  [[nodiscard]] virtual std::uint64_t owed_bytes() { return 0; }
};

}  // namespace rqlite::history
