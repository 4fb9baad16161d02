#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/file_system.h"

namespace rqlite::history {

// The space that large undos add to history's budget, so that their own writes do not push out the
// mistake. An undo claims it with a request that is only a comment, which reaches every member.
//
// The claims outlive a restart in a file, with a line for each: its entry's index, its bytes, and
// its end in Unix milliseconds. Not thread-safe.
class UndoClaims {
 public:
  static constexpr std::chrono::hours kLasts{24};

  static std::string statement_for(std::uint64_t bytes);
  // Nullopt for any other request, and for one of a limited user, who cannot undo.
  static std::optional<std::uint64_t> claimed_by(BytesView request);

  UndoClaims(FileSystem& files, std::string path);

  // A second call for the same entry changes nothing.
  void add(std::uint64_t index, std::uint64_t bytes, WallTime now);
  // Forgets the claims that have ended, and returns the sum of the others.
  std::uint64_t bytes(WallTime now);

 private:
  struct Claim {
    std::uint64_t bytes = 0;
    std::int64_t ends_at = 0;
  };

  FileSystem& files_;
  const std::string path_;
  std::map<std::uint64_t, Claim> claims_;  // by index
};

}  // namespace rqlite::history
