#include "api/hrana/baton.h"

#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

#include "common/base/base64.h"
#include "common/base/protobuf_fields.h"
#include "common/base/text.h"
#include "common/sql/pragma.h"
#include "common/sql/shape.h"
#include "storage/sqlite/text/sql_text.h"

namespace rqlite::hrana {
namespace {

// A baton is base64 of protobuf's encoding. Field numbers are never reused, because clients keep
// batons over upgrades.
struct BatonField {
  enum : protozero::pbf_tag_type {
    kMode = 1,
    kName = 2,
    kCalls = 3,
    kReadsOnly = 4,
    kIsSavepoint = 5,
    kLastInsertRowid = 6,
    kChanges = 7,
    kForeignKeys = 8,
    kTextId = 9,  // of the text that follows
    kText = 10,
    kIsImmediate = 11,
    kSavepoint = 12,
    kDeferral = 13,
  };
};

// Returns false if the field is not valid.
bool read_baton_field(protozero::pbf_reader& reader, std::int64_t& text_id, StreamState& to) {
  using protobuf::text;
  using protobuf::varint;
  switch (reader.tag_and_type()) {
    case varint(BatonField::kMode): {
      const std::uint64_t mode = reader.get_uint64();
      to.mode = static_cast<StreamState::Mode>(mode);
      return mode <= static_cast<std::uint64_t>(StreamState::Mode::kExpired);
    }
    case text(BatonField::kName):
      to.transaction.name = reader.get_string();
      return true;
    case varint(BatonField::kCalls):
      to.transaction.calls = reader.get_uint64();
      return true;
    case varint(BatonField::kReadsOnly):
      to.transaction.reads_only = reader.get_uint64() != 0;
      return true;
    case varint(BatonField::kIsSavepoint):
      to.transaction.is_savepoint = reader.get_uint64() != 0;
      return true;
    case varint(BatonField::kIsImmediate):
      to.transaction.is_immediate = reader.get_uint64() != 0;
      return true;
    case text(BatonField::kSavepoint):
      to.transaction.savepoints.push_back(reader.get_string());
      return to.transaction.savepoints.size() <= StreamState::kSavepointsMax;
    case text(BatonField::kDeferral):
      to.deferral = reader.get_string();
      return to.deferral.empty() || defers_foreign_keys(to.deferral);
    case varint(BatonField::kLastInsertRowid):
      to.session.last_insert_rowid = reader.get_sint64();
      return true;
    case varint(BatonField::kChanges):
      to.session.changes = reader.get_sint64();
      return true;
    case varint(BatonField::kForeignKeys):
      to.session.foreign_keys = reader.get_uint64() != 0;
      return true;
    case varint(BatonField::kTextId):
      text_id = reader.get_sint64();
      return true;
    case text(BatonField::kText):
      to.texts[text_id] = reader.get_string();
      return to.texts.size() <= StreamState::kTextsMax &&
             to.texts[text_id].size() <= StreamState::kTextBytesMax;
    default:
      return false;
  }
}

}  // namespace

bool defers_foreign_keys(std::string_view sql) {
  return sql::first_keyword(sql) == sql::Keyword::kPragma && sql::shape_of(sql).single &&
         equal_ignoring_case(sql::pragma_name(sql), "defer_foreign_keys") &&
         sqlite::may_change_session(sql);
}

std::string baton_of(const StreamState& state) {
  Bytes encoded;
  protozero::pbf_writer to(encoded);
  to.add_uint32(BatonField::kMode, static_cast<std::uint32_t>(state.mode));
  if (state.mode == StreamState::Mode::kOpen) {
    to.add_string(BatonField::kName, state.transaction.name);
    to.add_uint64(BatonField::kCalls, state.transaction.calls);
    to.add_bool(BatonField::kReadsOnly, state.transaction.reads_only);
    to.add_bool(BatonField::kIsSavepoint, state.transaction.is_savepoint);
    if (state.transaction.is_immediate) to.add_bool(BatonField::kIsImmediate, true);
    for (const std::string& each : state.transaction.savepoints)
      to.add_string(BatonField::kSavepoint, each);
  }
  if (!state.deferral.empty()) to.add_string(BatonField::kDeferral, state.deferral);
  to.add_sint64(BatonField::kLastInsertRowid, state.session.last_insert_rowid);
  to.add_sint64(BatonField::kChanges, state.session.changes);
  if (state.session.foreign_keys)
    to.add_bool(BatonField::kForeignKeys, *state.session.foreign_keys);
  for (const auto& [id, text] : state.texts) {
    to.add_sint64(BatonField::kTextId, id);
    to.add_string(BatonField::kText, text);
  }
  return encode_base64(encoded);
}

std::optional<StreamState> state_in(std::string_view baton) {
  const std::optional<Bytes> encoded = decode_base64(baton);
  if (!encoded) return std::nullopt;
  StreamState state;
  std::int64_t text_id = 0;
  const bool is_valid = protobuf::read_fields(
      BytesView(*encoded),
      [&](protozero::pbf_reader& reader) { return read_baton_field(reader, text_id, state); });
  if (!is_valid) return std::nullopt;
  return state;
}

}  // namespace rqlite::hrana
