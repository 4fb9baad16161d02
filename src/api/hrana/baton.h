#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/command/request.h"

namespace rqlite::hrana {

// All that a stream remembers between two HTTP requests. It travels with the client, as the baton.
// So any node continues a stream, at any time, and only a transaction can expire.
//
// A baton needs no signature. A client that changes it gains nothing that it could not ask for, and
// the name of a transaction cannot be guessed.
struct StreamState {
  enum class Mode : std::uint8_t {
    kAutocommit,
    kOpen,     // in a transaction
    kFailed,   // in a transaction that is lost: all fails until it is ended
    kRefused,  // as kAutocommit, after a COMMIT that failed: a ROLLBACK succeeds
    kExpired,  // as kFailed, if the server has ended the transaction
  };
  struct Transaction {
    std::string name;         // empty until its first statement
    std::uint64_t calls = 0;  // so far, which makes each baton valid once
    bool reads_only = false;
    bool is_savepoint = false;  // it began with SAVEPOINT, and ends with the last RELEASE
    bool is_immediate = false;  // until it has a name
    std::vector<std::string> savepoints = {};  // with `is_savepoint`; the innermost one is last

    friend bool operator==(const Transaction&, const Transaction&) = default;
  };

  static constexpr std::size_t kSavepointsMax = 10'000;
  static constexpr std::size_t kTextsMax = 100;
  static constexpr std::size_t kTextBytesMax = 64 << 10;

  Mode mode = Mode::kAutocommit;
  Transaction transaction;  // with kOpen
  command::Session session;
  std::string deferral;  // a PRAGMA defer_foreign_keys for the next transaction
  std::map<std::int64_t, std::string> texts;  // stored SQL

  friend bool operator==(const StreamState&, const StreamState&) = default;
};

// Whether `sql` may be a StreamState::deferral.
bool defers_foreign_keys(std::string_view sql);

std::string baton_of(const StreamState& state);
// Nullopt if `baton` is not one.
std::optional<StreamState> state_in(std::string_view baton);

}  // namespace rqlite::hrana
