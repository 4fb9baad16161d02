#include "services/archive/chain.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <vector>

#include "common/base/date_time.h"
#include "services/archive/content.h"

namespace rqlite::archive {
namespace {

// The segments come in the order of their last entries. So each one includes the position that the
// others have reached, and must have the same digest there.
class ChainWalk {
 public:
  ChainWalk(const Reader& reader, const Plan& plan, const ChainVisitor& visit)
      : reader_(reader),
        bucket_(reader.bucket()),
        plan_(plan),
        visit_(visit),
        source_(&*plan.base),
        position_(source_->last),
        digest_(source_->digest),
        latest_time_(source_->unix_milliseconds) {}

  Status run() {
    std::span<const Object> left = plan_.segments;
    if (!is_done()) RETURN_IF_ERROR(walk(left));
    if (!is_done()) return check_end();
    if (position_ == plan_.base->last) return {};
    for (const Object& each : left) {
      if (each.kind != Object::Kind::kWrites || each.after >= position_) continue;
      RETURN_IF_ERROR(read(each, reader_.read(each)));
    }
    return {};
  }

 private:
  [[nodiscard]] bool is_done() const {
    return has_stopped_ ||
           (plan_.goal.point && history::Point{position_ + 1, 0} == *plan_.goal.point);
  }

  Status walk(std::span<const Object>& left) {
    const std::uint64_t first = position_;
    const std::uint64_t last = expected_end();
    Prefetcher downloads(reader_, left);
    for (; !left.empty() && !is_done(); left = left.subspan(1)) {
      RETURN_IF_ERROR(reader_.progress.update("replaying writes", position_ - first, last - first));
      RETURN_IF_ERROR(step(left.front(), downloads.next()));
    }
    return {};
  }

  // Only for the progress.
  [[nodiscard]] std::uint64_t expected_end() const {
    std::uint64_t end = position_;
    for (const Object& each : plan_.segments) {
      end = each.last;
      if (!plan_.goal.can_begin_at(each)) break;
    }
    return end;
  }

  Status step(const Object& segment, const Result<Bytes>& bytes) {
    if (segment.last == position_) return compare(segment, segment.digest);
    if (segment.after > position_)
      return missing_segment(bucket_, segment.cluster, position_, segment.after);
    if (segment.kind == Object::Kind::kWrites) return read(segment, bytes);
    has_stopped_ = segment.kind == Object::Kind::kLoad && is_late(segment.unix_milliseconds);
    return has_stopped_ ? bytes.status() : impassable(bucket_, segment);
  }

  Status read(const Object& segment, const Result<Bytes>& bytes) {
    if (!bytes.ok()) return bytes.error();
    const Result<WritesContent> content = WritesContent::decode(*bytes);
    if (!content.ok()) return content.error().with_context(bucket_.path_of(segment));
    history::Digest its_digest = content->start.digest;
    Bytes plain;
    for (const history::Block& block : content->blocks) {
      const Result<std::vector<history::Entry>> entries = history::decode_writes(block, plain);
      if (!entries.ok()) return entries.error().with_context(bucket_.path_of(segment));
      for (const history::Entry& entry : *entries) {
        if (entry.header.index <= position_) {
          its_digest = history::Digest::of(entry.header);
          continue;
        }
        RETURN_IF_ERROR(compare(segment, its_digest));
        RETURN_IF_ERROR(pass(entry.header.index - 1));
        if (is_late(entry.header.unix_milliseconds)) has_stopped_ = true;
        if (is_done()) return {};
        RETURN_IF_ERROR(take(entry, content->start.engine));
        source_ = &segment;
        its_digest = digest_;
      }
    }
    RETURN_IF_ERROR(compare(segment, its_digest));
    return pass(segment.last);
  }

  // Moves on over entries without writes, but not beyond the goal.
  Status pass(std::uint64_t last) {
    if (is_done()) return {};
    const auto& point = plan_.goal.point;
    const bool has_goal = point && point->index <= last;
    position_ = has_goal ? point->index - 1 : last;
    return has_goal && point->requests > 0 ? no_such_write() : Status();
  }

  Status take(const history::Entry& entry, const history::Engine& engine) {
    if (const auto& point = plan_.goal.point; point && point->index == entry.header.index) {
      if (point->requests > entry.requests.size()) return no_such_write();
      has_stopped_ = true;
    }
    position_ = entry.header.index;
    latest_time_ = std::max(latest_time_, entry.header.unix_milliseconds);
    digest_ = history::Digest::of(entry.header);
    return visit_(entry, engine);
  }

  [[nodiscard]] bool is_late(std::int64_t time) const {
    return plan_.goal.unix_milliseconds && time > *plan_.goal.unix_milliseconds;
  }

  // A leader continues a digest only with one of the same kind, so a random one after a replayed
  // write means that the segment lacks that write.
  [[nodiscard]] Status compare(const Object& segment, history::Digest its_digest) const {
    const bool lacks_write = segment.kind == Object::Kind::kWrites && its_digest.is_random() &&
                             source_->kind == Object::Kind::kWrites;
    if (!lacks_write && !is_fork(digest_, its_digest)) return {};
    return invalid(
        fmt::format("the archive has forked: {} and {} are from different copies of the cluster",
                    bucket_.path_of(*source_), bucket_.path_of(segment)));
  }

  [[nodiscard]] Status no_such_write() const {
    return invalid(fmt::format("entry {} does not have so many requests", plan_.goal.point->index));
  }

  [[nodiscard]] Status check_end() const {
    if (plan_.known_until > position_) {
      return invalid(fmt::format(
          "the archive has a gap: the objects in {} end at entry {}, but the backup {} is of entry "
          "{}",
          bucket_.folder_of(source_->cluster), position_, plan_.known_from, plan_.known_until));
    }
    if (const auto& time = plan_.goal.unix_milliseconds;
        time && *time > latest_time_ && !plan_.succeeded_by.empty()) {
      return invalid(fmt::format(
          "the archive has a gap: that of the cluster {} ends at {}, and the backup {} follows "
          "without continuing it. Writes between the two may be missing",
          source_->cluster, format_unix_milliseconds(latest_time_), plan_.succeeded_by));
    }
    if (!plan_.goal.point) return {};
    return invalid(
        fmt::format("the archive of the cluster {} ends at entry {}", source_->cluster, position_));
  }

  const Reader& reader_;
  const Bucket bucket_;
  const Plan& plan_;
  const ChainVisitor& visit_;
  const Object* source_;  // of the last write
  std::uint64_t position_;
  history::Digest digest_;
  std::int64_t latest_time_;
  bool has_stopped_ = false;
};

}  // namespace

Status read_chain(const Reader& reader, const Plan& plan, const ChainVisitor& visit) {
  return ChainWalk(reader, plan, visit).run();
}

Status missing_segment(const Bucket& bucket, const std::string& cluster, std::uint64_t after,
                       std::uint64_t last) {
  return invalid(fmt::format("the archive has a gap from entry {} to {}: {}{}{:020}-* is missing",
                             after + 1, last, bucket.folder_of(cluster), Object::kSegmentPrefix,
                             last));
}

}  // namespace rqlite::archive
