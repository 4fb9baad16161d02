#include "storage/sqlite/changes/taken_ids.h"

#include <algorithm>
#include <new>
#include <protozero/buffer_string.hpp>
#include <protozero/varint.hpp>

namespace rqlite::sqlite {
namespace {

constexpr BytesView kAllIdsUnknown("\0", 1);
constexpr std::size_t kKeptRunsMax = 1024;

// Differences of ids wrap around.
std::uint64_t bits_of(std::int64_t id) { return static_cast<std::uint64_t>(id); }
std::int64_t id_of(std::uint64_t bits) { return static_cast<std::int64_t>(bits); }

// Runs for each inserted row. Names are short, so a call of strcmp() would cost more than its work.
bool is_same_name(const char* a, const char* b) {
  for (; *a == *b; a++, b++) {
    if (*a == '\0') return true;
  }
  return false;
}

// Adds `id` to the last run, if it follows that.
bool extend(std::vector<IdRun>& runs, std::int64_t id) {
  if (runs.empty() || id <= runs.back().last || id - 1 != runs.back().last) return false;
  runs.back().last = id;
  return true;
}

}  // namespace

TakenIds::Table& TakenIds::find_or_add(const char* name) {
  const auto found = std::ranges::find(tables_, std::string_view(name), &Table::name);
  current_ = static_cast<std::size_t>(found - tables_.begin());
  if (found == tables_.end()) tables_.push_back({name});
  return tables_[current_];
}

void TakenIds::add(const char* table, std::int64_t id) noexcept {
  const bool is_current = !tables_.empty() && is_same_name(tables_[current_].name.c_str(), table);
  if (!is_current || !extend(tables_[current_].runs, id)) add_with_allocation(table, id);
}

[[gnu::noinline]] void TakenIds::add_with_allocation(const char* table, std::int64_t id) noexcept {
  if (!is_complete_) return;
  try {
    std::vector<IdRun>& runs = find_or_add(table).runs;
    if (extend(runs, id)) return;
    if (runs_++ < kRunsMax) {
      runs.push_back({id, id});
    } else {
      is_complete_ = false;
    }
  } catch (const std::bad_alloc&) {
    is_complete_ = false;
  }
}

void TakenIds::add_unknown(const char* table) noexcept {
  try {
    find_or_add(table).is_unknown = true;
  } catch (const std::bad_alloc&) {
    is_complete_ = false;
  }
}

void TakenIds::clear() {
  if (tables_.size() == 1 && runs_ <= kKeptRunsMax) {
    tables_.front().runs.clear();
    tables_.front().is_unknown = false;
  } else {
    tables_.clear();
  }
  current_ = runs_ = 0;
  is_complete_ = true;
}

Bytes TakenIds::encode(std::int64_t base) const {
  if (!is_complete_) return Bytes(kAllIdsUnknown);
  Bytes to;
  const auto add_table = [&to, base](const std::string& name, std::span<const IdRun> runs) {
    to.append(name.c_str(), name.size() + 1);
    protozero::add_varint_to_buffer(&to, runs.size());
    std::int64_t before = base;
    for (const auto& [first, last] : runs) {
      protozero::add_varint_to_buffer(
          &to, protozero::encode_zigzag64(id_of(bits_of(last) - bits_of(before))));
      protozero::add_varint_to_buffer(&to, bits_of(last) - bits_of(first));
      before = last;
    }
  };
  for (const Table& each : tables_) {
    if (!each.runs.empty()) add_table(each.name, each.runs);
    if (each.is_unknown) add_table(each.name, {});
  }
  return to;
}

bool TakenIds::decode(BytesView encoded, std::int64_t base, const Visit& visit) {
  if (encoded == kAllIdsUnknown) return false;
  const char* at = encoded.data();
  const char* const end = at + encoded.size();
  std::vector<IdRun> runs;
  try {
    while (at != end) {
      const std::string_view name(at, std::find(at, end, '\0'));
      if (at + name.size() == end) return false;
      at += name.size() + 1;
      runs.clear();
      std::uint64_t last = bits_of(base);
      for (std::uint64_t left = protozero::decode_varint(&at, end); left > 0; left--) {
        last += bits_of(protozero::decode_zigzag64(protozero::decode_varint(&at, end)));
        runs.push_back({id_of(last - protozero::decode_varint(&at, end)), id_of(last)});
      }
      visit(name, runs);
    }
  } catch (const protozero::exception&) {
    return false;
  }
  return true;
}

}  // namespace rqlite::sqlite
