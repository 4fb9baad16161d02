#pragma once

#include <compare>
#include <cstdint>
#include <string>

#include "common/base/bytes.h"

namespace rqlite::raft {

// A number that cannot be mixed up with other kinds of numbers: all conversions are explicit.
template <typename Tag>
class Number {
 public:
  constexpr Number() = default;
  constexpr explicit Number(std::uint64_t value) : value_(value) {}

  [[nodiscard]] constexpr std::uint64_t value() const noexcept { return value_; }
  [[nodiscard]] constexpr Number next() const noexcept { return Number(value_ + 1); }
  [[nodiscard]] std::string to_string() const { return std::to_string(value_); }

  friend constexpr auto operator<=>(Number, Number) = default;

 private:
  std::uint64_t value_ = 0;
};

// Position in the replicated log, from 1; 0 means none.
using Index = Number<struct IndexTag>;
// Raft's logical time; 0 is before the first election.
using Term = Number<struct TermTag>;
// A member's identity in Raft: random, created with its data directory, never reused.
using RaftId = Number<struct RaftIdTag>;

enum class EntryKind : std::uint8_t {
  kNormal = 0,  // a command; empty for a leader's first entry in its term
  kChange = 1,  // a membership change, encoded by the core
};

// How the transport should treat a message.
enum class MessageKind : std::uint8_t {
  kSign = 0,      // a heartbeat, vote or response: small, and of little value when late
  kEntries = 1,   // log entries, in order; a message may be as large as an entry
  kSnapshot = 2,  // announces a snapshot, whose content is sent separately
};

struct EntryView {
  Index index;
  Term term;
  EntryKind kind = EntryKind::kNormal;
  BytesView data;
};

// What a node must never forget, so that it votes only once per term. `commit` may lag behind.
struct HardState {
  Term term;
  RaftId vote;
  Index commit;

  friend bool operator==(const HardState&, const HardState&) = default;
};

// Describes a snapshot without its content. `data` tells the receiver how to fetch the content.
// `conf_state` is the encoded membership as of `index`.
struct Snapshot {
  Index index;
  Term term;
  Bytes conf_state;
  Bytes data;
};

}  // namespace rqlite::raft
