#include "services/history/undo_claims.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <sstream>
#include <string_view>
#include <utility>

#include "common/base/log.h"
#include "services/history/point.h"
#include "storage/command/request.h"

namespace rqlite::history {
namespace {

constexpr std::string_view kClaimPrefix = "/* bytes for an undo: ";
// Beyond any disk, and far from an overflow.
constexpr std::uint64_t kClaimedBytesMax = std::uint64_t{1} << 50;

}  // namespace

std::string UndoClaims::statement_for(std::uint64_t bytes) {
  return fmt::format("{}{} */", kClaimPrefix, bytes);
}

std::optional<std::uint64_t> UndoClaims::claimed_by(BytesView request) {
  command::RequestReader reader(request);
  if (reader.user().is_limited() || !reader.next_sql()) return std::nullopt;
  const BytesView sql = reader.sql();
  if (!sql.starts_with(kClaimPrefix)) return std::nullopt;
  std::uint64_t bytes = 0;
  std::from_chars(sql.data() + kClaimPrefix.size(), sql.data() + sql.size(), bytes);
  if (sql != statement_for(bytes) || reader.next_sql()) return std::nullopt;
  return std::min(bytes, kClaimedBytesMax);
}

UndoClaims::UndoClaims(FileSystem& files, std::string path)
    : files_(files), path_(std::move(path)) {
  const Result<Bytes> stored = files_.read_file(path_);
  if (!stored.ok()) return;  // most nodes have never seen a large undo
  std::istringstream lines(*stored);
  std::uint64_t index = 0;
  for (Claim claim; lines >> index >> claim.bytes >> claim.ends_at;) claims_.emplace(index, claim);
}

void UndoClaims::add(std::uint64_t index, std::uint64_t bytes, WallTime now) {
  if (!claims_.emplace(index, Claim{bytes, unix_milliseconds_of(now + kLasts)}).second) return;
  std::string lines;
  for (const auto& [at, each] : claims_)
    lines += fmt::format("{} {} {}\n", at, each.bytes, each.ends_at);
  if (const Status saved = files_.replace_file(path_, lines); !saved.ok())
    warn("history", "the space for an undo lasts only until a restart: {}", saved.text());
}

std::uint64_t UndoClaims::bytes(WallTime now) {
  std::erase_if(claims_,
                [&](const auto& each) { return each.second.ends_at <= unix_milliseconds_of(now); });
  std::uint64_t sum = 0;
  for (const auto& [index, each] : claims_) sum = std::min(sum + each.bytes, kClaimedBytesMax);
  return sum;
}

}  // namespace rqlite::history
