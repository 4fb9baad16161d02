#include "services/history/base.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>
#include <utility>

#include "storage/sqlite/extensions.h"
#include "storage/sqlite/maintenance.h"

namespace rqlite::history {
namespace {

// Of all kinds of blocks.
constexpr std::uint64_t kFormatVersion = 1;

struct BaseField {
  enum : std::uint8_t {
    // Varints:
    kVersion = 1,
    kDigest = 2,
    kFileBytes = 3,
    kPageBytes = 4,
    kLevel = 5,
    kLastInsertRowid = 6,
    kChanges = 7,
    kTotalChanges = 8,
    kSessionForeignKeys = 9,  // absent: the entry decides
    kFlagForeignKeys = 10,
    kMayBeUncommitted = 15,  // only if true
    kGrowth = 16,            // only if not 0
    kAutoVacuum = 17,        // only if set
    // Strings:
    kClusterId = 11,
    kRelease = 12,
    kSqlite = 13,
    kExtension = 14,  // repeated
  };
};

// Both return whether this release understands the field.
bool set_base_field(Base& base, protozero::pbf_tag_type field, std::uint64_t value) {
  sqlite::ChangeCounters& counters = base.session.counters;
  // clang-format off
  switch (field) {
    case BaseField::kVersion: return value == kFormatVersion;
    case BaseField::kDigest: base.digest.value = value; break;
    case BaseField::kFileBytes: base.file_bytes = value; break;
    case BaseField::kPageBytes: base.page_bytes = value; break;
    case BaseField::kLevel: base.level = static_cast<std::uint32_t>(value); break;
    case BaseField::kLastInsertRowid: counters.last_insert_rowid = static_cast<std::int64_t>(value); break;
    case BaseField::kChanges: counters.changes = static_cast<std::int64_t>(value); break;
    case BaseField::kTotalChanges: counters.total_changes = static_cast<std::int64_t>(value); break;
    case BaseField::kSessionForeignKeys: base.session.foreign_keys = value != 0; break;
    case BaseField::kGrowth: base.session.growth = static_cast<std::int64_t>(value); break;
    case BaseField::kAutoVacuum: base.session.auto_vacuum = static_cast<std::uint8_t>(value); break;
    case BaseField::kMayBeUncommitted: base.may_be_uncommitted = value != 0; break;
    case BaseField::kFlagForeignKeys: base.engine.foreign_keys = value != 0; break;
    default: return false;
  }
  // clang-format on
  return true;
}

bool set_base_field(Base& base, protozero::pbf_tag_type field, std::string value) {
  // clang-format off
  switch (field) {
    case BaseField::kClusterId: base.cluster_id = std::move(value); break;
    case BaseField::kRelease: base.engine.release = std::move(value); break;
    case BaseField::kSqlite: base.engine.sqlite = std::move(value); break;
    case BaseField::kExtension: base.engine.extensions.push_back(std::move(value)); break;
    default: return false;
  }
  // clang-format on
  return true;
}

std::array<unsigned char, SHA256_DIGEST_LENGTH> sha256_of(BytesView bytes) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash{};
  CHECK(SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), hash.data()) !=
        nullptr);
  return hash;
}

}  // namespace

Digest Digest::of(const command::Header& entry) {
  Bytes fields;
  append_number(fields, entry.index);
  append_number(fields, entry.unix_milliseconds);
  append_number(fields, entry.seed);
  return {load_number<std::uint64_t>(reinterpret_cast<const char*>(sha256_of(fields).data()))
          << 1U};
}

Result<Engine> Engine::of(std::string release, const sqlite::ConnectionSettings& settings,
                          FileSystem& files) {
  Engine engine{std::move(release), sqlite::library_source(), {}, settings.foreign_keys};
  for (const std::string& path : settings.extensions) {
    const Result<Bytes> content = files.read_file(path);
    if (!content.ok()) return content.error();
    engine.extensions.push_back(fmt::format("{:02x} {}", fmt::join(sha256_of(*content), ""),
                                            sqlite::names_of({path}).front()));
  }
  return engine;
}

Status Engine::can_replay(const Engine& recorded) const {
  const auto hash = [](std::string_view extension) {
    return extension.substr(0, extension.find(' '));
  };
  const bool has_same_extensions =
      std::ranges::equal(extensions, recorded.extensions, {}, hash, hash);
  if (sqlite == recorded.sqlite && has_same_extensions) return {};
  return invalid(fmt::format(
      "these writes ran with {}, so a replay may give other data. Use release {} (SQLite {}) with "
      "{}{}, or accept the risk with 'inexact'",
      has_same_extensions ? "another SQLite" : "other extensions", recorded.release,
      recorded.sqlite, recorded.extensions.empty() ? "no extensions" : "the extensions ",
      fmt::join(recorded.extensions, ", ")));
}

Bytes encode_base(const Base& base) {
  Bytes body;
  protozero::pbf_writer writer(body);
  writer.add_uint64(BaseField::kVersion, kFormatVersion);
  writer.add_uint64(BaseField::kDigest, base.digest.value);
  writer.add_uint64(BaseField::kFileBytes, base.file_bytes);
  writer.add_uint64(BaseField::kPageBytes, base.page_bytes);
  writer.add_uint32(BaseField::kLevel, base.level);
  writer.add_int64(BaseField::kLastInsertRowid, base.session.counters.last_insert_rowid);
  writer.add_int64(BaseField::kChanges, base.session.counters.changes);
  writer.add_int64(BaseField::kTotalChanges, base.session.counters.total_changes);
  if (const std::optional<bool> on = base.session.foreign_keys) {
    writer.add_bool(BaseField::kSessionForeignKeys, *on);
  }
  if (base.session.growth != 0) writer.add_int64(BaseField::kGrowth, base.session.growth);
  if (base.session.auto_vacuum)
    writer.add_uint32(BaseField::kAutoVacuum, *base.session.auto_vacuum);
  writer.add_bool(BaseField::kFlagForeignKeys, base.engine.foreign_keys);
  if (base.may_be_uncommitted) writer.add_bool(BaseField::kMayBeUncommitted, true);
  writer.add_string(BaseField::kClusterId, base.cluster_id);
  writer.add_string(BaseField::kRelease, base.engine.release);
  writer.add_string(BaseField::kSqlite, base.engine.sqlite);
  for (const std::string& each : base.engine.extensions) {
    writer.add_string(BaseField::kExtension, each);
  }
  return encode_block({BlockKind::kStart, base.index, base.unix_milliseconds, body});
}

Result<Base> decode_base(const Block& block) {
  Base base;
  base.index = block.index;
  base.unix_milliseconds = block.unix_milliseconds;
  bool is_known = block.kind == BlockKind::kStart && !block.body.empty();
  try {
    for (protozero::pbf_reader reader(block.body.data(), block.body.size());
         is_known && reader.next();) {
      const protozero::pbf_tag_type field = reader.tag();
      if (reader.has_wire_type(protozero::pbf_wire_type::varint)) {
        is_known = set_base_field(base, field, reader.get_uint64());
      } else {
        is_known = reader.has_wire_type(protozero::pbf_wire_type::length_delimited) &&
                   set_base_field(base, field, reader.get_string());
      }
    }
  } catch (const protozero::exception&) {
    is_known = false;
  }
  if (is_known) return base;
  return Status(Code::kFailed, "the start block of history is malformed, or of a later release");
}

}  // namespace rqlite::history
