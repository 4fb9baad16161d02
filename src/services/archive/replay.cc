#include "services/archive/replay.h"

#include <fmt/format.h>

#include <memory>

#include "common/base/date_time.h"
#include "common/base/file_system.h"
#include "services/archive/chain.h"
#include "services/backup/sha256.h"

namespace rqlite::archive {
namespace {

constexpr std::uint64_t kChecksumPieceBytes = 1 << 20;
constexpr std::uint64_t kEntriesPerSpaceCheck = 64;

Result<std::string> sha256_of_file(const ReplayTarget& target, history::Progress& progress) {
  const std::string& path = target.path;
  const Result<std::unique_ptr<File>> file = target.files.open(path, FileSystem::Open::kReadOnly);
  if (!file.ok()) return file.error();
  const Result<std::uint64_t> size = (*file)->size();
  if (!size.ok()) return size.error();
  backup::Sha256 checksum;
  const auto take = [&](std::uint64_t offset, BytesView piece) {
    checksum.add(piece);
    return progress.update("checking the backup", offset, *size);
  };
  RETURN_IF_ERROR(read_in_pieces(**file, 0, *size, kChecksumPieceBytes, path, take));
  return checksum.finish();
}

// Also checks that it describes the target's file.
Result<BaseContent> read_base(const Reader& reader, const Plan& plan, const ReplayTarget& target) {
  const std::string name = reader.bucket().path_of(*plan.base);
  Result<BaseContent> content = read_base_content(reader, plan);
  if (!content.ok()) return content.error();
  const Result<std::string> sha256 = sha256_of_file(target, reader.progress);
  if (!sha256.ok()) return sha256.error();
  if (*sha256 == content->sha256) return content;
  return invalid(fmt::format("{} is truncated or altered: its checksum is not the one in {}",
                             plan.backup, name));
}

Status check_free_space(const ReplayTarget& target) {
  if (DiskSpace(target.files, parent_directory(target.path)).fits(target.use)) return {};
  return {Code::kDiskFull, "there is no disk space to replay the archived writes"};
}

Result<Replayed> replay_on(const BaseContent& content, const Reader& reader, const Plan& plan,
                           const ReplayTarget& target) {
  const history::Base& base = content.start;
  const auto opened = history::Replayer::open(
      target.path, base,
      target.options.inexact ? target.options
                             : target.options.without_added_extensions(base.engine));
  if (!opened.ok()) return opened.error();
  history::Replayer& replayer = **opened;
  if (target.options.keeps_keys) RETURN_IF_ERROR(replayer.begin_with_keys(content.keys));
  const history::Point until = plan.goal.point.value_or(history::Replayer::kNoEnd);
  Replayed done{.last = {base.index}, .unix_milliseconds = base.unix_milliseconds};
  history::Engine recorded_by = base.engine;
  std::uint64_t entries = 0;
  Status replayed;
  const Status read =
      read_chain(reader, plan, [&](const history::Entry& entry, const history::Engine& engine) {
        if (entries++ % kEntriesPerSpaceCheck == 0) RETURN_IF_ERROR(check_free_space(target));
        if (engine != recorded_by) {
          recorded_by = engine;
          replayer.set_recorded_by(engine);
        }
        done.last = {entry.header.index, entry.header.index == until.index ? until.requests : 0};
        done.unix_milliseconds = entry.header.unix_milliseconds;
        replayed = replayer.add(entry, until, reader.progress);
        return replayed;
      });
  RETURN_IF_ERROR(replayed);
  if (read.code() == Code::kInvalid) {
    return invalid(fmt::format("{}. The replay reached write {}, {}", read.text(),
                               done.last.to_string(),
                               format_unix_milliseconds(done.unix_milliseconds)));
  }
  RETURN_IF_ERROR(read);
  RETURN_IF_ERROR(replayer.finish(reader.progress));
  done.writes = replayer.writes();
  done.keys = replayer.packed_keys();
  return done;
}

}  // namespace

std::string Replayed::text(const Plan& plan) const {
  return fmt::format("{} and {} {}: restored up to write {}, {}", plan.backup, writes,
                     writes == 1 ? "write" : "writes", last.to_string(),
                     format_unix_milliseconds(unix_milliseconds));
}

Result<Replayed> replay(const Reader& reader, const Plan& plan, const ReplayTarget& target) {
  RETURN_IF_ERROR(remove_side_files(target));  // of a process that was killed
  const Result<BaseContent> base = read_base(reader, plan, target);
  if (!base.ok()) return base.error();
  Result<Replayed> done = replay_on(*base, reader, plan, target);
  RETURN_IF_ERROR(remove_side_files(target));
  return done;
}

Result<BaseContent> read_base_content(const Reader& reader, const Plan& plan) {
  const Result<Bytes> json = reader.read(*plan.base);
  if (!json.ok()) return json.error();
  Result<BaseContent> content = BaseContent::decode(*json);
  return content.ok() ? content : content.error().with_context(reader.bucket().path_of(*plan.base));
}

Status remove_side_files(const ReplayTarget& target) {
  RETURN_IF_ERROR(target.files.remove(target.path + "-wal"));
  return target.files.remove(target.path + "-shm");
}

}  // namespace rqlite::archive
