#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/bytes.h"
#include "services/history/base.h"

namespace rqlite::archive {

// What the name of an object says. It is all that a leader needs, which may have no private key.
//
//   base-<last>-<time>-<digest>-<stamp>-<series>-<engine>-<checksum>.json
//   log-<last>-<after>-<time>-<digest>-<checksum>.writes, .load or .gap
//
// The objects "log-" are the segments. Each covers the log entries after `after`, up to `last`.
// `last` comes first, with 20 digits, so that a listing can begin at a backup.
struct Object {
  enum class Kind : std::uint8_t {
    kBase,    // describes a backup, which has the entries up to `last`
    kWrites,  // has the writes among its entries, if there are any
    kLoad,    // its last entry replaced the database
    kGap,     // the leader's history did not have its entries
  };

  Kind kind = Kind::kWrites;
  std::string cluster = {};  // the name of its folder
  std::uint64_t after = 0;
  std::uint64_t last = 0;
  // Of the copy, the latest change, or the load; 0 for a gap; kUnchanged. See is_undated().
  std::int64_t unix_milliseconds = 0;
  history::Digest digest = {};  // of the state after `last`
  // Of a base: the backup's time stamp in Unix seconds; a hash of its configured name, because
  // several clusters may share a folder; and engine_tag().
  std::uint32_t stamp = 0;
  std::uint32_t series = 0;
  std::uint32_t engine = 0;
  std::uint64_t checksum = 0;  // see checksum_with()

  static constexpr std::int64_t kUnchanged = -1;
  static constexpr std::string_view kBasePrefix = "base-";
  static constexpr std::string_view kSegmentPrefix = "log-";

  // Release 0.6.0 took some changes for none, so only the content of such a segment tells.
  [[nodiscard]] bool is_undated() const { return kind == Kind::kWrites && unix_milliseconds == 0; }
  [[nodiscard]] std::string name() const;
  // Nullopt unless name() makes exactly this name.
  static std::optional<Object> parse(std::string cluster, std::string_view name);
  // Covers the stored bytes and all other fields. So different content never has the same name, and
  // an object that was renamed or moved counts as altered.
  [[nodiscard]] std::uint64_t checksum_with(BytesView stored) const;

  friend bool operator==(const Object&, const Object&) = default;
};

// A hash of the cluster level, SQLite and the extensions.
std::uint32_t engine_tag(const history::Base& base);

// Whether two digests of one index prove that they come from different copies of a cluster.
inline bool is_fork(history::Digest a, history::Digest b) {
  return a != b && !a.is_random() && !b.is_random();
}

}  // namespace rqlite::archive
