#include "services/scrub/scrub_verdict.h"

#include <algorithm>
#include <protozero/pbf_writer.hpp>
#include <utility>

#include "common/base/check.h"
#include "common/base/protobuf_fields.h"

namespace rqlite::scrub {
namespace {

using protobuf::fixed64;
using protobuf::read_fields;
using protobuf::text;
using protobuf::varint;

using execution::ContentDigest;
using execution::TableDigest;
using protozero::pbf_reader;
using protozero::pbf_writer;

// One member's digest, read table by table.
class Progress {
 public:
  Progress(raft::RaftId id, const ContentDigest& digest) : id_(id), digest_(&digest) {}

  [[nodiscard]] raft::RaftId id() const { return id_; }
  [[nodiscard]] const Bytes& next() const { return digest_->next; }
  // Null after the last table.
  [[nodiscard]] const TableDigest* current() const {
    return at_ < digest_->tables.size() ? &digest_->tables[at_] : nullptr;
  }
  // Null if the member has no such table.
  [[nodiscard]] const TableDigest* find(std::string_view table) const {
    return current() != nullptr && current()->table == table ? current() : nullptr;
  }
  // The member could not read on, so its digest does not say what comes after the last table.
  [[nodiscard]] bool has_failed() const {
    return !digest_->tables.empty() && !digest_->tables.back().finding.empty() && next().empty();
  }
  // Whether the digest tells if the member has the table that comes next.
  [[nodiscard]] bool knows_next() const {
    return current() != nullptr || (next().empty() && !has_failed());
  }
  // Whether the member has read all rows of `table`, or has no such table.
  [[nodiscard]] bool has_all_of(std::string_view table) const {
    if (!is_last(table)) return knows_next();
    return next().empty() || next() == execution::position_behind(table);
  }
  // Where to go on after `table`, of which this member's part may have read only some rows.
  [[nodiscard]] Bytes position_after(std::string_view table) const {
    return is_last(table) && !next().empty() ? next() : execution::position_behind(table);
  }
  void pass(std::string_view table) {
    if (find(table) != nullptr) at_++;
  }

 private:
  [[nodiscard]] bool is_last(std::string_view table) const {
    return !digest_->tables.empty() && digest_->tables.back().table == table;
  }

  raft::RaftId id_;
  const ContentDigest* digest_;
  std::size_t at_ = 0;
};

bool are_equal(const TableDigest* a, const TableDigest* b) {
  return a == nullptr || b == nullptr ? a == b : *a == *b;
}

bool is_found_damaged(const TableDigest* table) {
  return table != nullptr && !table->finding.empty();
}

// Compares the members' digests of one part, table by table in the order of reading.
//
// All members begin with the same row and stop after the same number of bytes. Until they differ,
// they have therefore read the same rows. After that, only tables that all have read to their end
// can be compared. The others are left for the next part, which all begin with the same row again.
class Comparison {
 public:
  Comparison(const std::map<raft::RaftId, ContentDigest>& digests, raft::RaftId own) : own_(own) {
    for (const auto& [id, digest] : digests) members_.emplace_back(id, digest);
    leading_ = &own_or_first(members_);
  }

  ScrubVerdict run() {
    std::string previous;
    while (const std::optional<std::string> table = first_table()) {
      if (!in_step_ && !is_read_by_all(*table)) {
        verdict_.next = leading_->position_after(previous);
        return std::move(verdict_);
      }
      judge(*table);
      for (Progress& each : members_) each.pass(*table);
      previous = *table;
    }
    verdict_.next = leading_->next();
    return std::move(verdict_);
  }

 private:
  // The next table that any member has.
  [[nodiscard]] std::optional<std::string> first_table() const {
    const auto place = [](std::string_view table) {
      return std::pair(table != execution::kSchemaTable, table);
    };
    std::optional<std::string> first;
    for (const Progress& each : members_) {
      if (each.current() == nullptr) continue;
      if (!first || place(each.current()->table) < place(*first)) first = each.current()->table;
    }
    return first;
  }

  [[nodiscard]] bool is_read_by_all(std::string_view table) const {
    return std::ranges::all_of(members_, [table](const Progress& each) {
      return each.has_failed() || each.has_all_of(table);
    });
  }

  [[nodiscard]] const Progress& own_or_first(const std::vector<Progress>& members) const {
    const auto found = std::ranges::find(members, own_, &Progress::id);
    return found == members.end() ? members.front() : *found;
  }

  void judge(const std::string& table) {
    std::vector<Progress> asked;
    std::ranges::copy_if(members_, std::back_inserter(asked),
                         [](const Progress& each) { return each.knows_next(); });
    const Progress* majority = find_majority(asked, table);
    const Progress& reference = majority != nullptr ? *majority : own_or_first(asked);
    const TableDigest* const right = reference.find(table);
    for (const Progress& each : asked) {
      if (are_equal(each.find(table), right)) continue;
      if (majority != nullptr) {
        verdict_.damaged[each.id()].insert(table);
      } else {
        verdict_.disputed.insert(table);
      }
    }
    if (is_found_damaged(right)) verdict_.findings[table] = right->finding;
    follow(table, right);
  }

  // A member with what more than half of `asked` have.
  static const Progress* find_majority(const std::vector<Progress>& asked, std::string_view table) {
    const bool is_sound_somewhere = std::ranges::any_of(
        asked, [table](const Progress& each) { return !is_found_damaged(each.find(table)); });
    for (const Progress& each : asked) {
      const TableDigest* const wanted = each.find(table);
      const auto equal = std::ranges::count_if(asked, [table, wanted](const Progress& other) {
        return are_equal(other.find(table), wanted);
      });
      if (2 * static_cast<std::size_t>(equal) <= asked.size()) continue;
      return is_found_damaged(wanted) && is_sound_somewhere ? nullptr : &each;
    }
    return nullptr;
  }

  // Chooses the member that says where to go on after `table`: one that could read on, if possible
  // one that has the `right` content.
  void follow(std::string_view table, const TableDigest* right) {
    const Progress* reads_on = nullptr;
    for (const Progress& each : members_) {
      if (each.has_failed() || !each.knows_next()) continue;
      if (reads_on != nullptr && !are_equal(each.find(table), reads_on->find(table))) {
        in_step_ = false;
      }
      if (reads_on == nullptr || are_equal(each.find(table), right)) reads_on = &each;
    }
    if (reads_on != nullptr) leading_ = reads_on;
  }

  const raft::RaftId own_;
  std::vector<Progress> members_;
  const Progress* leading_ = nullptr;  // the one of members_ whose position counts
  bool in_step_ = true;                // no difference so far between members that could read on
  ScrubVerdict verdict_;
};

execution::TableDigest read_table(pbf_reader reader) {
  execution::TableDigest table;
  read_fields(reader, [&table](pbf_reader& field) {
    switch (field.tag_and_type()) {
      case text(1):
        table.table = field.get_string();
        return true;
      case varint(2):
        table.rows = field.get_uint64();
        return true;
      case fixed64(3):
        table.hash = field.get_fixed64();
        return true;
      case text(4):
        table.finding = field.get_string();
        return true;
      default:
        return false;
    }
  });
  return table;
}

}  // namespace

ScrubVerdict compare(const std::map<raft::RaftId, ContentDigest>& digests, raft::RaftId own) {
  CHECK(!digests.empty());
  return Comparison(digests, own).run();
}

Bytes encode(const execution::ContentDigest& digest) {
  Bytes bytes;
  pbf_writer writer(bytes);
  for (const execution::TableDigest& each : digest.tables) {
    pbf_writer table(writer, 1);
    table.add_string(1, each.table);
    table.add_uint64(2, each.rows);
    table.add_fixed64(3, each.hash);
    if (!each.finding.empty()) table.add_string(4, each.finding);
  }
  writer.add_bytes(2, digest.next);
  return bytes;
}

std::optional<execution::ContentDigest> decode_content_digest(BytesView bytes) {
  execution::ContentDigest digest;
  const bool whole = read_fields(bytes, [&digest](pbf_reader& field) {
    switch (field.tag_and_type()) {
      case text(1):
        digest.tables.push_back(read_table(field.get_message()));
        return true;
      case text(2):
        digest.next = field.get_bytes();
        return true;
      default:
        return false;
    }
  });
  return whole ? std::optional(std::move(digest)) : std::nullopt;
}

Bytes encode_tables(const std::vector<std::string>& tables) {
  Bytes bytes;
  pbf_writer writer(bytes);
  for (const std::string& each : tables) writer.add_string(1, each);
  return bytes;
}

std::optional<std::vector<std::string>> decode_tables(BytesView bytes) {
  std::vector<std::string> tables;
  const bool whole = read_fields(bytes, [&tables](pbf_reader& field) {
    if (field.tag_and_type() != text(1)) return false;
    tables.push_back(field.get_string());
    return true;
  });
  return whole ? std::optional(std::move(tables)) : std::nullopt;
}

}  // namespace rqlite::scrub
