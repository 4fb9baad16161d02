#pragma once

#include <protozero/pbf_reader.hpp>

#include "common/base/bytes.h"

namespace rqlite::protobuf {

// Labels for a switch over pbf_reader::tag_and_type(): the number and wire type of a protobuf
// field.
constexpr auto fixed64(protozero::pbf_tag_type tag) {
  return protozero::tag_and_type(tag, protozero::pbf_wire_type::fixed64);
}
// Also for booleans: pbf_reader::get_bool() may read a byte past the end.
constexpr auto varint(protozero::pbf_tag_type tag) {
  return protozero::tag_and_type(tag, protozero::pbf_wire_type::varint);
}
// Strings, bytes and nested messages.
constexpr auto text(protozero::pbf_tag_type tag) {
  return protozero::tag_and_type(tag, protozero::pbf_wire_type::length_delimited);
}

// The bytes of such a field, without a copy.
inline BytesView view_of(protozero::pbf_reader& reader) {
  const protozero::data_view view = reader.get_view();
  return {view.data(), view.size()};
}

// Reads a nested message. Calls `field` for each field; it returns false if it does not know the
// field. Throws protozero's exceptions, also for an unknown field: without it, the message could
// mean something else.
template <typename Field>
void read_fields(protozero::pbf_reader reader, Field field) {
  while (reader.next()) {
    if (!field(reader)) throw protozero::exception();
  }
}

// The same for a whole message, but returns false instead of throwing.
template <typename Field>
bool read_fields(BytesView bytes, Field field) {
  try {
    read_fields(protozero::pbf_reader(bytes.data(), bytes.size()), field);
  } catch (const protozero::exception&) {
    return false;
  }
  return true;
}

}  // namespace rqlite::protobuf
