#include "storage/sqlite/rights/user_limits.h"

#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

#include "common/base/check.h"
#include "common/base/text.h"

namespace rqlite::sqlite {
namespace {

using protozero::pbf_wire_type;

struct LimitsField {
  enum : protozero::pbf_tag_type { kMaxRows = 1, kTable = 2 };
};
struct GrantField {
  enum : protozero::pbf_tag_type { kName = 1, kRights = 2 };
};
constexpr std::uint32_t kAllRights = 15;

// Moves to the next field, and throws unless it is this one.
void expect_field(protozero::pbf_reader& reader, protozero::pbf_tag_type tag, pbf_wire_type type) {
  if (!reader.next() || reader.tag() != tag || reader.wire_type() != type) {
    throw protozero::exception();
  }
}

}  // namespace

std::string_view name_of(Right right) {
  switch (right) {
    case Right::kRead:
      return "read";
    case Right::kInsert:
      return "insert";
    case Right::kUpdate:
      return "update";
    case Right::kDelete:
      return "delete";
  }
  return "";
}

std::optional<Right> right_named(std::string_view name) {
  for (const Right right : {Right::kRead, Right::kInsert, Right::kUpdate, Right::kDelete}) {
    if (name == name_of(right)) return right;
  }
  return std::nullopt;
}

Bytes UserLimits::encode(const Grants& grants, std::optional<std::uint64_t> max_rows) {
  CHECK(max_rows != UINT64_MAX);
  Bytes encoded;
  protozero::pbf_writer limits(encoded);
  limits.add_uint64(LimitsField::kMaxRows, max_rows ? *max_rows + 1 : 0);
  for (const auto& [table, rights] : grants) {
    std::uint32_t sum = 0;
    for (const Right right : rights) sum |= static_cast<std::uint32_t>(right);
    protozero::pbf_writer grant(limits, LimitsField::kTable);
    grant.add_string(GrantField::kName, table);
    grant.add_uint32(GrantField::kRights, sum);
  }
  return encoded;
}

std::vector<std::string> UserLimits::tables() const {
  std::vector<std::string> names;
  if (!is_well_formed()) return names;
  protozero::pbf_reader limits(encoded_.data(), encoded_.size());
  while (limits.next(LimitsField::kTable)) {
    protozero::pbf_reader grant = limits.get_message();
    if (grant.next()) names.push_back(grant.get_string());
  }
  return names;
}

std::optional<std::uint32_t> UserLimits::rights_of(std::optional<std::string_view> table) const {
  std::uint32_t sum = 0;
  try {
    protozero::pbf_reader limits(encoded_.data(), encoded_.size());
    expect_field(limits, LimitsField::kMaxRows, pbf_wire_type::varint);
    limits.skip();
    while (limits) {
      expect_field(limits, LimitsField::kTable, pbf_wire_type::length_delimited);
      protozero::pbf_reader grant = limits.get_message();
      expect_field(grant, GrantField::kName, pbf_wire_type::length_delimited);
      const protozero::data_view name = grant.get_view();
      expect_field(grant, GrantField::kRights, pbf_wire_type::varint);
      const std::uint64_t rights = grant.get_uint64();
      if (rights > kAllRights || grant) return std::nullopt;
      if (!table || equal_ignoring_case({name.data(), name.size()}, *table)) {
        sum |= static_cast<std::uint32_t>(rights);
      }
    }
  } catch (const protozero::exception&) {
    return std::nullopt;
  }
  return sum;
}

bool UserLimits::is_well_formed() const { return rights_of({}).has_value(); }

bool UserLimits::allows(Right right, std::string_view table) const {
  return allows_by_name(right, table) || allows_by_name(right, kAllTables);
}

bool UserLimits::allows_by_name(Right right, std::string_view table) const {
  return (rights_of(table).value_or(0) & static_cast<std::uint32_t>(right)) != 0;
}

bool UserLimits::allows_writes() const {
  return (rights_of(std::nullopt).value_or(0) & ~static_cast<std::uint32_t>(Right::kRead)) != 0;
}

std::optional<std::uint64_t> UserLimits::max_rows() const {
  try {
    protozero::pbf_reader limits(encoded_.data(), encoded_.size());
    expect_field(limits, LimitsField::kMaxRows, pbf_wire_type::varint);
    const std::uint64_t stored = limits.get_uint64();
    return stored == 0 ? std::nullopt : std::optional(stored - 1);
  } catch (const protozero::exception&) {
    return 0;
  }
}

}  // namespace rqlite::sqlite
