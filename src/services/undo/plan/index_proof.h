#pragma once

#include <string>
#include <vector>

#include "common/base/text.h"
#include "services/undo/plan/plan.h"
#include "services/undo/plan/rules.h"

namespace rqlite::undo {

// The rule for full-text indexes: an index that the undo concerns is proven right, or rebuilt, or
// a conflict. It is proven if all of these hold:
//
// 1. The undo reverses what the write did to it, by one of the ways of full_text.h.
// 2. If the undo restores one of its triggers, or rows of the index itself, no later write has
//    named the indexed tables. Example: a migration loses the triggers, so it lacks later rows.
// 3. If the undo changes indexed rows without a trigger, no later write has named the index. It is
//    then as it was before the write, and so are these rows.
//
// Only an index with external content can be rebuilt, and only if that adds no text that the
// application keeps out of it.
class IndexProofs {
 public:
  // The plan has compared the states, and must outlive *this.
  explicit IndexProofs(Plan& plan) : plan_(plan) {}

  // Whether decide() needs to know what later writes have named.
  [[nodiscard]] bool needs_later_writes() const;
  // These may follow decide(), too.
  void note_later_write(const std::string& table) { later_.insert(to_lower(table)); }
  void note_gap() { has_gap_ = true; }

  // Sets Plan::rebuilt_indexes, and adds the conflicts. Call it once all other conflicts are known.
  // Returns whether it has dropped one of the plan's changes.
  bool decide(const Rules& rules);
  // False if a write since decide() has ended a proof. Call it while other writes wait.
  [[nodiscard]] bool still_hold() const;

 private:
  // An index that exists after the undo, and that the undo concerns.
  struct Concerned {
    const Object* index;
    const Table* table;
    bool is_created = false;
    // Its triggers only copy columns. So a term that no row has is outdated, as after a REPLACE.
    bool is_plain = false;
    std::vector<const Object*> triggers = {};  // after the undo
    Names sources = {};                        // their tables, and its external content
    Names with_restored_trigger = {};          // of these
    Names unchanged = {};                      // that no later write may have named
  };

  [[nodiscard]] std::vector<Concerned> concerned_indexes() const;
  [[nodiscard]] bool is_missed(const Change& change, const Concerned& each) const;
  [[nodiscard]] bool is_reversed(const Concerned& each, const Rules& rules) const;
  // Whether the index leaves out none of its external content: before the write, and now.
  [[nodiscard]] bool was_whole(const Concerned& each) const;
  [[nodiscard]] bool is_whole(const Concerned& each) const;
  [[nodiscard]] bool has_later_write(const Names& tables) const;

  Plan& plan_;
  Names later_;
  bool has_gap_ = false;
  Names unchanged_;
  std::vector<Concerned> rebuilt_;
};

}  // namespace rqlite::undo
