#include "storage/dedup/outcome_journal.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>
#include <utility>

#include "common/base/protobuf_fields.h"
#include "storage/raft/log_recovery.h"

namespace rqlite::dedup {

namespace {

using protobuf::fixed64;
using protobuf::read_fields;
using protobuf::text;
using protobuf::varint;

// Field numbers are never reused, because journals contain them.
struct OutcomeField {
  enum : protozero::pbf_tag_type {
    kEpoch = 2,
    kNumber = 3,
    kKey = 4,
    kFingerprintLow = 5,
    kFingerprintHigh = 6,
    kResult = 7,
    kIndex = 8,
    kSender = 9,
    kKeyUse = 10,  // absent: kFirst
    kQueueOf = 11,
    kSparing = 12,  // from level 9 on; absent: kNever
  };
};

using KeyUse = command::RequestResult::Key;

}  // namespace

Fingerprint fingerprint_of(BytesView statements, command::RequestFlags flags) {
  // A transaction that a client begins again has other statements, because it reads other rows.
  if (flags.replayed) statements = "a transaction";
  const XXH64_hash_t seed = command::fingerprint_bits(flags);
  const XXH128_hash_t hash = XXH3_128bits_withSeed(statements.data(), statements.size(), seed);
  return {hash.low64, hash.high64};
}

Fingerprint fingerprint_of(const command::RequestReader& request) {
  const Fingerprint content = fingerprint_of(request.statements(), request.flags());
  const command::UserView user = request.user();
  if (!user.is_limited()) return content;
  const XXH128_hash_t name = XXH3_128bits(user.name.data(), user.name.size());
  return {content.low ^ name.low64, content.high ^ name.high64};
}

OutcomeRecord make_record(const KeptOutcome& outcome) {
  Bytes bytes;
  protozero::pbf_writer writer(bytes);
  if (outcome.kind != KeptOutcome::Kind::kKeyed) {
    const bool queued = outcome.kind == KeptOutcome::Kind::kQueued;
    writer.add_fixed64(queued ? OutcomeField::kQueueOf : OutcomeField::kSender,
                       outcome.member.value());
    writer.add_fixed64(OutcomeField::kEpoch, outcome.epoch);
    writer.add_fixed64(OutcomeField::kNumber, outcome.number);
    writer.add_uint64(OutcomeField::kIndex, outcome.index.value());
    if (outcome.key_use != KeyUse::kFirst) {
      writer.add_uint32(OutcomeField::kKeyUse, static_cast<std::uint32_t>(outcome.key_use));
    }
  } else {
    writer.add_bytes(OutcomeField::kKey, outcome.key.data(), outcome.key.size());
    writer.add_fixed64(OutcomeField::kFingerprintLow, outcome.fingerprint.low);
    writer.add_fixed64(OutcomeField::kFingerprintHigh, outcome.fingerprint.high);
    if (outcome.index != raft::Index())
      writer.add_uint64(OutcomeField::kIndex, outcome.index.value());
    if (outcome.sparing != KeptOutcome::Sparing::kNever)
      writer.add_uint32(OutcomeField::kSparing, static_cast<std::uint32_t>(outcome.sparing));
  }
  writer.add_bytes(OutcomeField::kResult, outcome.result.data(), outcome.result.size());
  bytes.shrink_to_fit();
  return std::make_shared<const Bytes>(std::move(bytes));
}

std::optional<KeptOutcome> read_record(BytesView bytes) {
  KeptOutcome outcome;
  const bool is_valid = read_fields(bytes, [&](protozero::pbf_reader& reader) {
    switch (reader.tag_and_type()) {
      case fixed64(OutcomeField::kEpoch):
        outcome.epoch = reader.get_fixed64();
        return true;
      case fixed64(OutcomeField::kNumber):
        outcome.number = reader.get_fixed64();
        return true;
      case varint(OutcomeField::kIndex):
        outcome.index = raft::Index(reader.get_uint64());
        return true;
      case fixed64(OutcomeField::kSender):
      case fixed64(OutcomeField::kQueueOf):
        outcome.kind = reader.tag() == OutcomeField::kSender ? KeptOutcome::Kind::kForwarded
                                                             : KeptOutcome::Kind::kQueued;
        outcome.member = raft::RaftId(reader.get_fixed64());
        return true;
      case varint(OutcomeField::kKeyUse): {
        const std::uint32_t use = reader.get_uint32();
        if (use > static_cast<std::uint32_t>(KeyUse::kReused)) return false;
        outcome.key_use = static_cast<KeyUse>(use);
        return true;
      }
      case varint(OutcomeField::kSparing): {
        const std::uint32_t sparing = reader.get_uint32();
        if (sparing > static_cast<std::uint32_t>(KeptOutcome::Sparing::kNow)) return false;
        outcome.sparing = static_cast<KeptOutcome::Sparing>(sparing);
        return true;
      }
      case text(OutcomeField::kKey):
        outcome.key = protobuf::view_of(reader);
        return true;
      case fixed64(OutcomeField::kFingerprintLow):
        outcome.fingerprint.low = reader.get_fixed64();
        return true;
      case fixed64(OutcomeField::kFingerprintHigh):
        outcome.fingerprint.high = reader.get_fixed64();
        return true;
      case text(OutcomeField::kResult):
        outcome.result = protobuf::view_of(reader);
        return true;
      default:
        return false;
    }
  });
  if (!is_valid) return std::nullopt;
  const bool is_keyed = outcome.kind == KeptOutcome::Kind::kKeyed;
  if (is_keyed == outcome.key.empty() || is_keyed != (outcome.member == raft::RaftId())) {
    return std::nullopt;
  }
  return outcome;
}

Bytes frames_of(const std::vector<OutcomeRecord>& records) {
  Bytes frames;
  for (const OutcomeRecord& each : records) {
    append_number(frames, static_cast<std::uint32_t>(each->size()));
    frames += *each;
  }
  return frames;
}

bool read_frames(BytesView frames, const std::function<bool(BytesView)>& take) {
  while (!frames.empty()) {
    if (frames.size() < 4) return false;
    const auto length = load_number<std::uint32_t>(frames.data());
    if (length > frames.size() - 4 || !take(frames.substr(4, length))) return false;
    frames.remove_prefix(std::size_t{4} + length);
  }
  return true;
}

Bytes kept_result(const command::RequestResult& result, std::size_t bytes_max, bool keeps_runs) {
  Bytes encoded = command::encode_result(result, /*local_errors=*/false);
  if (encoded.size() <= bytes_max) return encoded;
  command::RequestResult reason;
  reason.error = result.first_error();
  reason.has_partial_statement = result.has_partial_statement;
  for (const command::StatementResult& each : result.statements) {
    if (!keeps_runs) break;
    const bool has_failed = !each.error.empty() && !each.is_local;
    while (reason.runs.empty() || (reason.runs.size() % 2 == 0) != has_failed)
      reason.runs.push_back(0);
    reason.runs.back()++;
  }
  if (reason.error.empty()) reason.error = command::kResultsNotKept;
  reason.error.resize(std::min(reason.error.size(), bytes_max / 2));
  return command::encode_result(reason);
}

namespace {

constexpr std::string_view kPrefix = "outcomes-";

}  // namespace

struct OutcomeJournal::Checksum {
  Checksum() : state(XXH3_createState()) { XXH3_64bits_reset(state); }
  ~Checksum() { XXH3_freeState(state); }
  Checksum(const Checksum&) = delete;
  Checksum& operator=(const Checksum&) = delete;

  std::uint64_t add(BytesView bytes) {
    XXH3_64bits_update(state, bytes.data(), bytes.size());
    return XXH3_64bits_digest(state);
  }

  XXH3_state_t* state;
};

OutcomeJournal::OutcomeJournal(FileSystem& files, std::string directory, const Extent& extent,
                               std::uint64_t rewrite_from)
    : files_(files),
      directory_(std::move(directory)),
      rewrite_from_(rewrite_from),
      checksum_(std::make_unique<Checksum>()),
      extent_(extent) {}

OutcomeJournal::~OutcomeJournal() = default;

Result<std::unique_ptr<OutcomeJournal>> OutcomeJournal::open(FileSystem& files,
                                                             std::string directory,
                                                             const Extent& extent, const Sink& sink,
                                                             std::uint64_t rewrite_from) {
  std::unique_ptr<OutcomeJournal> journal(
      new OutcomeJournal(files, std::move(directory), extent, rewrite_from));
  if (extent.sequence != 0) RETURN_IF_ERROR(journal->read(extent, sink));
  RETURN_IF_ERROR(journal->remove_others());
  return journal;
}

std::string OutcomeJournal::path(std::uint64_t sequence) const {
  return file_of(directory_, {sequence, 0, 0});
}

std::string OutcomeJournal::file_of(const std::string& directory, const Extent& extent) {
  return fmt::format("{}/{}{}", directory, kPrefix, extent.sequence);
}

bool OutcomeJournal::read_records(BytesView bytes, const Extent& extent, const Sink& sink) {
  if (bytes.size() != extent.bytes || Checksum().add(bytes) != extent.checksum) return false;
  return read_frames(bytes, [&sink](BytesView record) {
    sink(std::make_shared<const Bytes>(record));
    return true;
  });
}

Status OutcomeJournal::read(const Extent& extent, const Sink& sink) {
  const std::string name = path(extent.sequence);
  const Status damaged(
      Code::kFailed,
      fmt::format("{} is corrupt or missing. What this node acknowledged may be applied twice "
                  "without it, so it does not start. {}",
                  name, raft::kDataIsOfNoUse));
  Result<std::unique_ptr<File>> file = files_.open(name, FileSystem::Open::kExisting);
  if (!file.ok()) return damaged;
  file_ = std::move(*file);
  Result<std::uint64_t> size = file_->size();
  if (!size.ok()) return size.error();
  if (*size < extent.bytes) return damaged;
  Bytes bytes(extent.bytes, '\0');
  Result<std::size_t> got = file_->read(0, bytes.data(), bytes.size());
  if (!got.ok()) return got.error();
  if (*got != bytes.size() || !read_records(bytes, extent, sink)) return damaged;
  (void)checksum_->add(bytes);  // the checksum continues with the next append
  return {};
}

Status OutcomeJournal::remove_others() {
  Result<std::vector<std::string>> names = files_.list(directory_);
  if (!names.ok()) return names.error();
  for (const std::string& name : *names) {
    if (!name.starts_with(kPrefix) || directory_ + "/" + name == path(extent_.sequence)) continue;
    RETURN_IF_ERROR(files_.remove(directory_ + "/" + name));
  }
  return {};
}

Status OutcomeJournal::append(const std::vector<OutcomeRecord>& records) {
  if (records.empty()) return {};
  if (!file_) return rewrite(records);
  const Bytes frames = frames_of(records);
  RETURN_IF_ERROR(file_->write(extent_.bytes, frames));
  RETURN_IF_ERROR(file_->sync_data());
  extent_.bytes += frames.size();
  extent_.checksum = checksum_->add(frames);
  return {};
}

Status OutcomeJournal::rewrite(const std::vector<OutcomeRecord>& records) {
  const std::uint64_t sequence = extent_.sequence + 1;
  Result<std::unique_ptr<File>> file =
      files_.open(path(sequence), FileSystem::Open::kCreateOrTruncate);
  if (!file.ok()) return file.error();
  const Bytes frames = frames_of(records);
  RETURN_IF_ERROR((*file)->write(0, frames));
  RETURN_IF_ERROR((*file)->sync_data());
  RETURN_IF_ERROR(files_.sync_directory(directory_));
  // If old_ is still set, no snapshot ever named the current file, only the one before it.
  if (old_ == 0) old_ = extent_.sequence;
  file_ = std::move(*file);
  checksum_ = std::make_unique<Checksum>();
  extent_ = {sequence, frames.size(), checksum_->add(frames)};
  return {};
}

bool OutcomeJournal::wants_rewrite(std::size_t live_bytes) const {
  return extent_.bytes > rewrite_from_ && extent_.bytes / 2 > live_bytes;
}

Status OutcomeJournal::drop_old() {
  if (old_ == 0) return {};
  for (std::uint64_t each = std::exchange(old_, 0); each < extent_.sequence; each++) {
    RETURN_IF_ERROR(files_.remove(path(each)));
  }
  return {};
}

}  // namespace rqlite::dedup
