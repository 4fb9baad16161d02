#include "services/archive/verification.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "services/archive/chain.h"
#include "storage/execution/scrub_reader.h"
#include "storage/sqlite/connection.h"

namespace rqlite::archive {
namespace {

constexpr std::size_t kDigestStepBytes = 16 << 20;

// The number of rows and their hash, by table.
using TableSums = std::map<std::string, std::pair<std::uint64_t, std::uint64_t>>;

Result<TableSums> read_sums(const ReplayTarget& target, bool like_matches_blobs,
                            history::Progress& progress) {
  const auto connection = sqlite::Connection::open_reader(target.path, false, nullptr,
                                                          target.options.connection.extensions);
  if (!connection.ok()) return connection.error();
  (*connection)->let_like_match_blobs(like_matches_blobs);
  const history::Progress::Interruptible interruptible(progress,
                                                       [&] { (*connection)->interrupt(); });
  TableSums sums;
  Bytes next;
  do {
    RETURN_IF_ERROR(progress.update("comparing tables", 0, 0));
    const Result<execution::ContentDigest> part =
        execution::digest_content(**connection, next, kDigestStepBytes);
    if (!part.ok()) return part.error();
    for (const execution::TableDigest& each : part->tables) {
      if (!each.finding.empty())
        return invalid("the table " + each.table + " is corrupt: " + each.finding);
      sums[each.table].first += each.rows;
      sums[each.table].second += each.hash;
    }
    next = part->next;
  } while (!next.empty());
  return sums;
}

class Verification {
 public:
  Verification(const Reader& reader, const Bucket::Inventory& found, const ReplayTarget& target,
               const backup::Archive::Restore& restore)
      : reader_(reader),
        bucket_(reader.bucket()),
        found_(found),
        target_(target),
        restore_(restore) {}

  // `next` is null after the last base.
  Result<std::string> verify(const Object& base, const Object* next) {
    const std::optional<TableSums> expected = std::exchange(replayed_, std::nullopt);
    RETURN_IF_ERROR(restore_(bucket_.backup_of(base)));
    const Result<TableSums> actual = sums();
    if (!actual.ok()) return actual.error();
    if (expected && *expected != *actual) {
      const auto [ours, theirs] = std::ranges::mismatch(*expected, *actual);
      return invalid(
          fmt::format("the table {} differs from the replay of the writes before this backup",
                      (ours == expected->end() ? theirs : ours)->first));
    }
    const Result<std::string> text = replay_to(base, next);
    if (!text.ok()) return text.error();
    return (expected ? "equals the replay before it; " : "") + *text;
  }

 private:
  Result<std::string> replay_to(const Object& base, const Object* next) {
    // One listing serves all bases.
    if (!plan_ || base.last < plan_->base->last) {
      Result<Plan> first = plan_from(bucket_, found_, base, {});
      if (!first.ok()) return first.error();
      plan_ = std::move(*first);
    }
    Plan& plan = *plan_;
    plan.base = base;
    plan.backup = bucket_.backup_of(base);
    plan.goal = {};
    plan.known_until = 0;  // a later backup without a base needs no writes
    std::erase_if(plan.segments, [&](const Object& each) { return each.last < base.last; });
    const auto gap = std::ranges::find_if(plan.segments, [&](const Object& each) {
      return each.kind != Object::Kind::kWrites && each.last > base.last && next != nullptr &&
             each.after < next->last;
    });
    const bool has_gap = gap != plan.segments.end();
    if (next != nullptr) {
      plan.goal.point = {std::max(base.last, has_gap ? gap->after : next->last) + 1, 0};
      plan.known_until = next->last;
      plan.known_from = bucket_.backup_of(*next);
    }
    const Result<Replayed> done = replay(reader_, plan, target_);
    if (!done.ok()) return done.error();
    std::string text =
        fmt::format("replayed {} writes, up to write {}", done->writes, done->last.to_string());
    if (has_gap) return text + "; then " + impassable(bucket_, *gap).text();
    Result<TableSums> after = sums();
    if (!after.ok()) return after.error();
    if (next != nullptr && next->last >= base.last) replayed_ = std::move(*after);
    return text;
  }

  Result<TableSums> sums() {
    Result<TableSums> read = read_sums(target_, /*like_matches_blobs=*/true, reader_.progress);
    // A backup does not say by which rule its indexes were filled.
    if (read.status().code() == Code::kInvalid) {
      Result<TableSums> older = read_sums(target_, /*like_matches_blobs=*/false, reader_.progress);
      if (older.ok()) read = std::move(older);
    }
    RETURN_IF_ERROR(remove_side_files(target_));
    return read;
  }

  const Reader& reader_;
  const Bucket bucket_;
  const Bucket::Inventory& found_;
  const ReplayTarget& target_;
  const backup::Archive::Restore& restore_;
  std::optional<Plan> plan_;
  std::optional<TableSums> replayed_;  // what the next backup must have
};

}  // namespace

void verify_replays(const Reader& reader, const Bucket::Inventory& found,
                    std::span<const Object> bases, const ReplayTarget& target,
                    const backup::Archive::Restore& restore, const OnVerified& report) {
  Verification verification(reader, found, target, restore);
  for (std::size_t i = 0; i < bases.size(); i++) {
    const Result<std::string> text =
        verification.verify(bases[i], i + 1 < bases.size() ? &bases[i + 1] : nullptr);
    if (const Status running = reader.progress.check(); !running.ok()) return report(running);
    const std::string name = reader.bucket().backup_of(bases[i]);
    report(text.ok() ? Result<std::string>(name + ": " + *text) : text.error().with_context(name));
  }
}

Status verify_checksums(const Bucket& bucket, std::span<const Object> bases) {
  for (const Object& base : bases) RETURN_IF_ERROR(bucket.get(base).status());
  const std::string& cluster = bases.front().cluster;
  std::uint64_t position = bases.front().last;
  const Result<std::vector<Object>> segments = bucket.segments(cluster, position + 1);
  if (!segments.ok()) return segments.error();
  for (const Object& each : *segments) {
    if (each.after > position) return missing_segment(bucket, cluster, position, each.after);
    RETURN_IF_ERROR(bucket.get(each).status());
    position = each.last;
  }
  if (position >= bases.back().last) return {};
  return missing_segment(bucket, cluster, position, bases.back().last);
}

}  // namespace rqlite::archive
