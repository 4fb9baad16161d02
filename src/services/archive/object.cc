#include "services/archive/object.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <charconv>
#include <utility>

namespace rqlite::archive {
namespace {

std::string_view suffix_of(Object::Kind kind) {
  switch (kind) {
    case Object::Kind::kBase:
      return ".json";
    case Object::Kind::kWrites:
      return ".writes";
    case Object::Kind::kLoad:
      return ".load";
    case Object::Kind::kGap:
      return ".gap";
  }
  return "";
}

// Removes a separator and a number from `text`. Leaves `to` as it is if there is none.
template <typename Number>
void take_field(std::string_view& text, int base, Number& to) {
  if (text.empty()) return;
  const char* end = std::from_chars(text.data() + 1, text.data() + text.size(), to, base).ptr;
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
}

}  // namespace

std::string Object::name() const {
  if (kind == Kind::kBase) {
    return fmt::format("{}{:020}-{}-{:016x}-{}-{:08x}-{:08x}-{:016x}{}", kBasePrefix, last,
                       unix_milliseconds, digest.value, stamp, series, engine, checksum,
                       suffix_of(kind));
  }
  return fmt::format("{}{:020}-{}-{}-{:016x}-{:016x}{}", kSegmentPrefix, last, after,
                     unix_milliseconds, digest.value, checksum, suffix_of(kind));
}

std::optional<Object> Object::parse(std::string cluster, std::string_view name) {
  Object object{.cluster = std::move(cluster)};
  for (const Kind each : {Kind::kBase, Kind::kLoad, Kind::kGap}) {
    if (name.ends_with(suffix_of(each))) object.kind = each;
  }
  const bool is_base = object.kind == Kind::kBase;
  std::string_view rest = name.substr(std::min(name.find('-'), name.size()));
  take_field(rest, 10, object.last);
  if (!is_base) take_field(rest, 10, object.after);
  take_field(rest, 10, object.unix_milliseconds);
  take_field(rest, 16, object.digest.value);
  if (is_base) {
    take_field(rest, 10, object.stamp);
    take_field(rest, 16, object.series);
    take_field(rest, 16, object.engine);
  }
  take_field(rest, 16, object.checksum);
  if (object.after >= object.last || object.name() != name) return std::nullopt;
  return object;
}

std::uint64_t Object::checksum_with(BytesView stored) const {
  Object other = *this;
  other.checksum = XXH3_64bits(stored.data(), stored.size());
  const std::string all = cluster + "/" + other.name();
  return XXH3_64bits(all.data(), all.size());
}

std::uint32_t engine_tag(const history::Base& base) {
  std::string all = fmt::format("{}\n{}", base.level, base.engine.sqlite);
  for (const std::string& each : base.engine.extensions) all += "\n" + each;
  return XXH32(all.data(), all.size(), 0);
}

}  // namespace rqlite::archive
