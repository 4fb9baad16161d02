#include "services/archive/archiver.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/base/duration.h"
#include "common/base/log.h"
#include "services/archive/branches.h"
#include "services/archive/content.h"
#include "services/history/entry.h"
#include "storage/snapshot/observer.h"

namespace rqlite::archive {
namespace {

// A random one, which proves nothing, if history does not have it.
history::Digest digest_in(const history::Catalog& catalog, std::uint64_t index) {
  const Result<history::Digest> digest = catalog.digest_at(index);
  return digest.ok() ? *digest : history::Digest::random(index << 1U);
}

Status lacks_history() {
  return {Code::kNotLeader,
          "this node does not lead, and its history does not continue the archive"};
}

Status lacks_backup() { return {Code::kNoLeader, "the archive needs a new backup from a leader"}; }

Status flush_block(history::WritesBlock& block, Bytes& to) {
  if (block.empty()) return {};
  const Result<Bytes> encoded = std::exchange(block, {}).encode();
  if (encoded.ok()) to += *encoded;
  return encoded.status();
}

}  // namespace

Archiver::Archiver(backup::Encryption encryption, Dependencies dependencies)
    : encryption_(std::move(encryption)), deps_(dependencies) {}

Status Archiver::upload() {
  if (const WallTime before = deps_.clock.wall_now(); deps_.database.has_nothing_new()) {
    unchanged_until_ = unix_milliseconds_of(before);
  }
  const Result<history::Catalog> catalog = prepare();
  if (!catalog.ok()) return catalog.error();
  const TimePoint now = deps_.clock.now();
  if (!head_ || (deps_.database.version().index <= read_until_ && now < next_idle_upload_))
    return {};
  next_idle_upload_ = later(now, kIdleUploadEvery);
  return advance(*catalog, catalog->last());
}

Status Archiver::upload_as_follower() {
  const std::uint64_t last_write = deps_.database.version().index;
  if (term_ && is_restorable() && read_until_ >= last_write) return {};
  term_.reset();
  const Result<history::Catalog> catalog = deps_.history.catalog();
  if (catalog.ok()) note_engines(*catalog);
  const Result<std::vector<Object>> chain = find_chain();
  if (!chain.ok()) return chain.error();
  if (!is_restorable()) return lacks_backup();
  const Object& tip = chain->back();
  if (is_forked_) return fork_at(tip);
  if (tip.last >= last_write) return {};
  if (!catalog.ok()) return catalog.error();
  const Result<history::Digest> own = catalog->digest_at(tip.last);
  if (!own.ok() || own->is_random() != tip.digest.is_random()) return lacks_history();
  if (is_fork(*own, tip.digest)) return fork_at(tip);
  head_ = tip;
  read_until_ = tip.last;
  RETURN_IF_ERROR(advance(*catalog, catalog->last()));
  // A node that was elected meanwhile may have stored a gap.
  return is_restorable() ? Status() : lacks_backup();
}

Result<Object> Archiver::add_base(const BackupState& state, const std::string& backup,
                                  const std::string& sha256,
                                  const std::optional<backup::Version>& continued) {
  term_.reset();  // a backup must not hide a fork
  const Result<history::Catalog> catalog = prepare();
  if (!catalog.ok()) return catalog.error();
  if (!head_ && state.index < catalog->intervals.front().base.index) {
    // The archive would begin with a gap, at which a restore fails. The backup alone restores.
    return Status(Code::kUnavailable, "it was copied before history began");
  }
  if (head_ && head_->last < state.index) {
    RETURN_IF_ERROR(advance(*catalog, state.index));
    RETURN_IF_ERROR(close(*catalog));
  }
  history::Base start = catalog->intervals.back().base;
  start.index = state.index;
  start.unix_milliseconds = state.unix_milliseconds;
  start.digest = digest_in(*catalog, state.index);
  start.session = state.session;
  start.file_bytes = 0;  // the checksum covers it
  Object base{.kind = Object::Kind::kBase,
              .cluster = cluster_,
              .last = start.index,
              .unix_milliseconds = start.unix_milliseconds,
              .digest = start.digest,
              .engine = engine_};
  deps_.bucket.set_backup(base, backup);
  RETURN_IF_ERROR(deps_.bucket.put_pointer(base));
  if (continued) {
    RETURN_IF_ERROR(put_link(deps_.bucket, {base.stamp, cluster_, continued->cluster,
                                            continued->index, unchanged_until_}));
  }
  const Result<Bytes> content = BaseContent{backup, sha256, start, state.keys}.encode();
  if (!content.ok()) return content.error();
  RETURN_IF_ERROR(put(base, *content));
  return base;
}

void Archiver::on_backup(const std::optional<Object>& base, Nanos apply_time) {
  base_ = base;
  if (base && !head_) {
    head_ = base;
    read_until_ = base->last;
  }
  if (!base) term_.reset();  // `keep` may have deleted the last backup that had one
  apply_time_at_base_ = apply_time;
}

std::string Archiver::backup_reason(Nanos apply_time) const {
  if (!term_) return "";
  if (!base_) return deps_.database.has_nothing_new() ? "" : "it has no backup to begin with";
  if (base_->last < broken_until_)
    return fmt::format("it has a load or a gap at entry {}", broken_until_);
  if (base_->engine != engine_) return "the cluster level, SQLite or an extension has changed";
  if (apply_time - apply_time_at_base_ < kApplyTimeMax) return "";
  return "a replay could take more than " + format_duration(kApplyTimeMax);
}

void Archiver::note_engines(const history::Catalog& catalog) {
  const history::Engine& own = catalog.intervals.back().base.engine;
  for (const history::Interval& each : catalog.intervals) {
    replays_[engine_tag(each.base)] = own.can_replay(each.base.engine).ok();
  }
}

bool Archiver::can_replay_on_base() const {
  const auto known = replays_.find(base_->engine);
  // To a follower, an unknown engine is that of a leader which a rolling restart has reached first.
  return known != replays_.end() ? known->second : engine_ == 0;
}

Result<history::Catalog> Archiver::prepare() {
  Result<history::Catalog> catalog = deps_.history.catalog();
  if (!catalog.ok()) return catalog;
  engine_ = engine_tag(catalog->intervals.back().base);
  note_engines(*catalog);
  const std::uint64_t term = deps_.database.term_start();
  const bool is_due = objects_ != objects_at_listing_ && deps_.clock.now() >= next_listing_;
  if (term_ == term && !is_due) return catalog;
  term_.reset();
  RETURN_IF_ERROR(resume());
  term_ = term;
  next_listing_ = later(deps_.clock.now(), kListEvery);
  objects_at_listing_ = objects_;
  return deps_.history.catalog();
}

Status Archiver::resume() {
  const Result<std::vector<Object>> chain = find_chain();
  if (!chain.ok()) return chain.error();
  if (!chain->empty()) return continue_chain(*chain);
  head_.reset();
  is_forked_ = false;
  return {};
}

Result<std::vector<Object>> Archiver::find_chain() {
  cluster_ = deps_.database.version().cluster;
  const Result<Bucket::Inventory> found = deps_.bucket.inventory(cluster_);
  if (!found.ok()) return found.error();
  RETURN_IF_ERROR(check_encryption(found->backups));
  base_ = found->bases.empty() ? std::nullopt : std::optional(found->bases.back());
  broken_until_ = 0;
  if (!base_ && found->orphans.empty()) return std::vector<Object>();
  const Object first = base_ ? *base_ : found->orphans.back();
  Result<std::vector<Object>> chain = deps_.bucket.segments(cluster_, first.last + 1);
  if (!chain.ok() || (!base_ && chain->empty())) return chain;
  std::uint64_t reached = first.last;
  for (const Object& each : *chain) {
    if (each.after > reached) broken_until_ = each.after;
    if (each.kind != Object::Kind::kWrites) broken_until_ = each.last;
    reached = each.last;
  }
  chain->insert(chain->begin(), first);
  return chain;
}

Status Archiver::check_encryption(const std::vector<std::string>& backups) const {
  if (backups.empty()) return {};
  const Result<std::optional<backup::Stored>> newest = deps_.bucket.storage().find(backups.back());
  if (!newest.ok()) return newest.error();
  return *newest ? encryption_.may_follow((*newest)->version.seal.recipients) : Status();
}

Status Archiver::continue_chain(const std::vector<Object>& chain) {
  const Object& tip = chain.back();
  const bool is_own = head_ && head_->last == tip.last && head_->digest == tip.digest;
  // After that, this node has applied more than any leader of its cluster can have archived.
  if (!is_own) RETURN_IF_ERROR(deps_.database.confirm_leadership());
  const Result<history::Catalog> catalog = deps_.history.catalog();
  if (!catalog.ok()) return catalog.error();
  for (std::size_t i = 1; i < chain.size(); i++) {
    const Object& each = chain[i];
    const Object& before = chain[i - 1];
    if (each.after < before.last && is_fork(before.digest, digest_in(*catalog, before.last))) {
      return fork_at(before);
    }
  }
  if (is_own) {
    is_forked_ = false;
    return {};
  }
  const Result<history::Digest> own = catalog->digest_at(tip.last);
  const bool is_comparable = own.ok() && own->is_random() == tip.digest.is_random();
  if (tip.last >= catalog->last() || (is_comparable ? is_fork(*own, tip.digest) : is_forked_)) {
    return fork_at(tip);
  }
  is_forked_ = false;
  head_ = tip;
  read_until_ = tip.last;
  if (is_comparable) return {};
  // Nothing proves that this node's writes continue those in the archive.
  const std::uint64_t end = std::max(tip.last + 1, catalog->intervals.front().base.index);
  Status status = add_gap(*catalog, {.kind = Object::Kind::kGap, .last = end});
  if (!status.ok()) head_.reset();
  return status;
}

Status Archiver::fork_at(const Object& object) {
  is_forked_ = true;
  return {Code::kFailed,
          fmt::format(
              "the archive has forked: {} is from a newer or another copy of this cluster's data. "
              "If this node has the right data, stop the other copy and move the folder {} away",
              deps_.bucket.path_of(object), deps_.bucket.folder_of(cluster_))};
}

Status Archiver::advance(const history::Catalog& catalog, std::uint64_t through) {
  const std::vector<history::Interval>& intervals = catalog.intervals;
  while (read_until_ < through) {
    const auto next = std::ranges::find_if(
        intervals, [&](const history::Interval& each) { return each.base.index > read_until_; });
    const history::Interval* current = next == intervals.begin() ? nullptr : &*std::prev(next);
    if (current != nullptr && current->last > read_until_) {
      RETURN_IF_ERROR(add_writes(catalog, current->base, std::min(through, current->last)));
      continue;
    }
    Object gap{.kind = Object::Kind::kGap,
               .last = next == intervals.end() ? through : next->base.index};
    if (current != nullptr && current->ends_with(snapshot::Lineage::kLoaded) &&
        current->end->index == gap.last) {
      gap.kind = Object::Kind::kLoad;
      gap.unix_milliseconds = current->end->unix_milliseconds;
    }
    RETURN_IF_ERROR(add_gap(catalog, gap));
  }
  return {};
}

Status Archiver::add_writes(const history::Catalog& catalog, const history::Base& recorded_by,
                            std::uint64_t through) {
  Object segment{.last = through, .unix_milliseconds = Object::kUnchanged};
  std::optional<command::Header> newest;
  Bytes content = start_block(recorded_by);
  history::WritesBlock block;
  const Status read =
      catalog.read(read_until_, through, [&](const history::Entry& entry) -> Result<bool> {
        block.add(entry.header, entry.requests, entry.effects, entry.time_zone);
        newest = entry.header;
        if (std::ranges::any_of(entry.effects, &execution::RequestEffect::may_have_changed)) {
          segment.unix_milliseconds =
              std::max(segment.unix_milliseconds, newest->unix_milliseconds);
        }
        if (block.is_full()) RETURN_IF_ERROR(flush_block(block, content));
        if (content.size() < kSegmentBytes) return true;
        segment.last = newest->index;
        return false;
      });
  if (!read.ok()) {
    // Waiting would not bring these writes back, and would keep all later ones out, too.
    warn("uploader", "cannot read this node's history: {}", read.text());
    return add_gap(catalog, {.kind = Object::Kind::kGap, .last = through});
  }
  if (!newest) {
    read_until_ = through;
    return {};
  }
  RETURN_IF_ERROR(flush_block(block, content));
  segment.digest = history::Digest::of(*newest);
  return append(segment, content);
}

Status Archiver::add_gap(const history::Catalog& catalog, Object gap) {
  // The leader may have the writes of a gap, but a load needs a backup in any case.
  if (!deps_.database.leads())
    return gap.kind == Object::Kind::kLoad ? lacks_backup() : lacks_history();
  RETURN_IF_ERROR(close(catalog));
  gap.digest = digest_in(catalog, gap.last);
  RETURN_IF_ERROR(append(std::move(gap), "The writes after these entries need a later backup.\n"));
  broken_until_ = head_->last;
  return {};
}

Status Archiver::close(const history::Catalog& catalog) {
  if (head_->last == read_until_) return {};
  return append(
      {.last = read_until_, .unix_milliseconds = Object::kUnchanged, .digest = head_->digest},
      start_block(catalog.intervals.back().base));
}

Bytes Archiver::start_block(const history::Base& recorded_by) const {
  history::Base start = recorded_by;
  start.index = head_->last;
  start.digest = head_->digest;
  start.session = {};  // only that of a base counts
  return history::encode_base(start);
}

Status Archiver::append(Object segment, BytesView content) {
  segment.after = head_->last;
  RETURN_IF_ERROR(put(segment, content));
  read_until_ = segment.last;
  head_ = std::move(segment);
  return {};
}

Status Archiver::put(Object& object, BytesView content) {
  const Result<Bytes> stored = encrypted(content, encryption_.recipients);
  if (!stored.ok()) return stored.error();
  object.cluster = cluster_;
  RETURN_IF_ERROR(deps_.bucket.put(object, *stored));
  objects_++;
  bytes_ += stored->size();
  return {};
}

}  // namespace rqlite::archive
