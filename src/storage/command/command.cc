#include "storage/command/command.h"

#include <array>
#include <utility>

#include "common/base/protobuf_fields.h"

namespace rqlite::command {
namespace {

using protobuf::fixed64;
using protobuf::text;
using protobuf::varint;

struct CommandField {
  enum : protozero::pbf_tag_type {
    kTime = 1,
    kSeed = 2,
    kEpoch = 4,
    kFirst = 5,
    kFile = 6,
    kFileBytes = 7,
    kOrigin = 8,
    kOffset = 9,
    kPiece = 11,
    kMember = 12,
    kLevel = 13,
    kRaise = 14,
    kRelease = 15,
    kScrubFrom = 16,
    kScrubBytes = 17,
    kForeignKeys = 18,
    kIsAwaited = 19,
    kSecret = 20,
    kSteps = 21,
    kDiskBytes = 22,
    kMemoryBytes = 23,
    kIsNewCluster = 24,
    kErasesHistory = 25,
    kGrowth = 26,
    kRewrittenBytes = 27,
    kDatabaseBytes = 28,
    kIsTentative = 29,
    kSpareBytes = 30,
    kFirstSteps = 31,
    kIsOpen = 32,
    kKeep = 33,
    kBackupOrigin = 34,
    kBackupKeys = 35,
    kTimeZone = 36,
  };
};

// Throws if it is not an origin.
Origin read_origin(protozero::pbf_reader& reader) {
  const auto numbers = reader.get_packed_fixed64();
  if (numbers.size() != 4) throw protozero::exception();
  auto next = numbers.begin();
  Origin origin;
  for (std::uint64_t* each :
       {&origin.member, &origin.epoch, &origin.number, &origin.answered_below}) {
    *each = *next++;
  }
  return origin;
}

}  // namespace

Bytes encode_command(Bytes batch, const Header& header, const std::optional<StreamPlace>& place) {
  // Appended after the requests, so that these need not be moved.
  protozero::pbf_writer writer(batch);
  writer.add_sint64(CommandField::kTime, header.unix_milliseconds);
  writer.add_fixed64(CommandField::kSeed, header.seed);
  if (header.level > kFirstLevel) writer.add_uint32(CommandField::kLevel, header.level);
  if (header.foreign_keys) writer.add_bool(CommandField::kForeignKeys, true);
  const sqlite::Budget& budget = header.budget;
  if (budget.steps != 0) writer.add_uint64(CommandField::kSteps, budget.steps);
  if (budget.disk_bytes != 0) writer.add_uint64(CommandField::kDiskBytes, budget.disk_bytes);
  if (budget.memory_bytes != 0) writer.add_uint64(CommandField::kMemoryBytes, budget.memory_bytes);
  if (header.growth) writer.add_sint64(CommandField::kGrowth, *header.growth);
  if (budget.rewritten_bytes != 0) {
    writer.add_uint64(CommandField::kRewrittenBytes, budget.rewritten_bytes);
  }
  if (budget.database_bytes != 0) {
    writer.add_uint64(CommandField::kDatabaseBytes, budget.database_bytes);
  }
  if (header.is_tentative) writer.add_bool(CommandField::kIsTentative, true);
  if (header.spare_bytes) writer.add_uint64(CommandField::kSpareBytes, *header.spare_bytes);
  if (header.first_steps != 0) writer.add_uint64(CommandField::kFirstSteps, header.first_steps);
  if (header.is_open) writer.add_bool(CommandField::kIsOpen, true);
  if (place) {
    writer.add_fixed64(CommandField::kEpoch, place->epoch);
    writer.add_fixed64(CommandField::kFirst, place->first);
    writer.add_fixed64(CommandField::kMember, place->member);
  }
  return batch;
}

Bytes encode_command(Bytes batch, const Header& header, const Origin& origin) {
  Bytes bytes = encode_command(std::move(batch), header);
  protozero::pbf_writer writer(bytes);
  const std::array numbers = {origin.member, origin.epoch, origin.number, origin.answered_below};
  writer.add_packed_fixed64(CommandField::kOrigin, numbers.begin(), numbers.end());
  return bytes;
}

Bytes encode_command(const Replacement& replacement, const Header& header) {
  Bytes bytes = encode_command(Bytes(), header);
  protozero::pbf_writer writer(bytes);
  writer.add_fixed64(CommandField::kFile, replacement.file);
  writer.add_uint64(CommandField::kFileBytes, replacement.bytes);
  if (replacement.is_awaited) writer.add_bool(CommandField::kIsAwaited, true);
  if (!replacement.origin.empty() && records_origin(header.level)) {
    writer.add_string(CommandField::kBackupOrigin, replacement.origin);
  }
  if (!replacement.keys.empty() && restores_keys(header.level)) {
    writer.add_bytes(CommandField::kBackupKeys, replacement.keys.data(), replacement.keys.size());
  }
  return bytes;
}

Bytes encode_command(const Piece& piece, const Header& header) {
  Bytes bytes = encode_command(Bytes(), header);
  bytes.reserve(bytes.size() + piece.bytes.size() + 64);
  protozero::pbf_writer writer(bytes);
  writer.add_fixed64(CommandField::kFile, piece.file);
  writer.add_uint64(CommandField::kOffset, piece.offset);
  writer.add_bytes(CommandField::kPiece, piece.bytes.data(), piece.bytes.size());
  return bytes;
}

Bytes encode_command(const LevelRaise& raise, const Header& header) {
  Bytes bytes = encode_command(Bytes(), header);
  protozero::pbf_writer writer(bytes);
  writer.add_uint32(CommandField::kRaise, raise.level);
  writer.add_string(CommandField::kRelease, raise.release);
  if (!raise.secret.empty()) writer.add_string(CommandField::kSecret, raise.secret);
  return bytes;
}

Bytes encode_command(HistoryErasure /*erasure*/, const Header& header) {
  Bytes bytes = encode_command(Bytes(), header);
  protozero::pbf_writer(bytes).add_bool(CommandField::kErasesHistory, true);
  return bytes;
}

Bytes encode_command(const TimeZoneChange& change, const Header& header) {
  Bytes bytes = encode_command(Bytes(), header);
  protozero::pbf_writer(bytes).add_bytes(CommandField::kTimeZone, change.zone.encode());
  return bytes;
}

Bytes encode_command(Keep keep, const Header& header) {
  Bytes bytes = encode_command(Bytes(), header);
  protozero::pbf_writer(bytes).add_uint64(CommandField::kKeep, keep.index);
  return bytes;
}

Bytes encode_command(const ScrubStep& step, const Header& header) {
  Bytes bytes = encode_command(Bytes(), header);
  protozero::pbf_writer writer(bytes);
  writer.add_bytes(CommandField::kScrubFrom, step.from.data(), step.from.size());
  writer.add_uint32(CommandField::kScrubBytes, step.bytes_max);
  return bytes;
}

std::optional<Command> decode_command(BytesView bytes) {
  Command command;
  StreamPlace place;
  std::uint64_t file = 0;
  bool is_awaited = false;
  std::optional<Replacement> replacement;
  std::string backup_origin;
  BytesView backup_keys;
  Piece piece;
  bool is_piece = false;
  std::optional<LevelRaise> raise;
  std::optional<ScrubStep> scrub;
  bool erases = false;
  std::optional<TimeZone> zone;
  std::optional<Keep> keep;
  try {
    protozero::pbf_reader reader(bytes.data(), bytes.size());
    while (reader.next()) {
      switch (reader.tag_and_type()) {
        case varint(CommandField::kTime):
          command.header.unix_milliseconds = reader.get_sint64();
          break;
        case fixed64(CommandField::kSeed):
          command.header.seed = reader.get_fixed64();
          break;
        case fixed64(CommandField::kEpoch):
          place.epoch = reader.get_fixed64();
          break;
        case fixed64(CommandField::kFirst):
          place.first = reader.get_fixed64();
          break;
        case fixed64(CommandField::kMember):
          place.member = reader.get_fixed64();
          command.place.emplace();
          break;
        case fixed64(CommandField::kFile):
          file = reader.get_fixed64();
          break;
        case varint(CommandField::kFileBytes):
          replacement.emplace().bytes = reader.get_uint64();
          break;
        case varint(CommandField::kIsAwaited):
          is_awaited = reader.get_uint64() != 0;
          break;
        case text(CommandField::kBackupOrigin):
          backup_origin = reader.get_string();
          break;
        case text(CommandField::kBackupKeys):
          backup_keys = protobuf::view_of(reader);
          break;
        case varint(CommandField::kOffset):
          piece.offset = reader.get_uint64();
          break;
        case text(CommandField::kPiece): {
          const protozero::data_view view = reader.get_view();
          piece.bytes = {view.data(), view.size()};
          is_piece = true;
          break;
        }
        case text(CommandField::kOrigin):
          if (command.origin) return std::nullopt;
          command.origin = read_origin(reader);
          break;
        case text(kRequestField): {
          const protozero::data_view view = reader.get_view();
          command.requests.emplace_back(view.data(), view.size());
          break;
        }
        case varint(CommandField::kLevel):
          command.header.level = reader.get_uint32();
          break;
        case varint(CommandField::kForeignKeys):
          command.header.foreign_keys = reader.get_bool();
          break;
        case varint(CommandField::kSteps):
          command.header.budget.steps = reader.get_uint64();
          break;
        case varint(CommandField::kDiskBytes):
          command.header.budget.disk_bytes = reader.get_uint64();
          break;
        case varint(CommandField::kMemoryBytes):
          command.header.budget.memory_bytes = reader.get_uint64();
          break;
        case varint(CommandField::kRewrittenBytes):
          command.header.budget.rewritten_bytes = reader.get_uint64();
          break;
        case varint(CommandField::kDatabaseBytes):
          command.header.budget.database_bytes = reader.get_uint64();
          break;
        case varint(CommandField::kIsTentative):
          command.header.is_tentative = reader.get_uint64() != 0;
          break;
        case varint(CommandField::kSpareBytes):
          command.header.spare_bytes = reader.get_uint64();
          break;
        case varint(CommandField::kFirstSteps):
          command.header.first_steps = reader.get_uint64();
          break;
        case varint(CommandField::kIsOpen):
          command.header.is_open = reader.get_uint64() != 0;
          break;
        case varint(CommandField::kKeep):
          keep = Keep{reader.get_uint64()};
          break;
        case varint(CommandField::kGrowth):
          command.header.growth = reader.get_sint64();
          break;
        case varint(CommandField::kRaise):
          if (!raise) raise.emplace();
          raise->level = reader.get_uint32();
          break;
        case text(CommandField::kRelease):
          if (!raise) raise.emplace();
          raise->release = reader.get_string();
          break;
        case text(CommandField::kSecret):
          if (!raise) raise.emplace();
          raise->secret = reader.get_string();
          break;
        case text(CommandField::kScrubFrom): {
          const protozero::data_view view = reader.get_view();
          if (!scrub) scrub.emplace();
          scrub->from = {view.data(), view.size()};
          break;
        }
        case varint(CommandField::kScrubBytes):
          if (!scrub) scrub.emplace();
          scrub->bytes_max = reader.get_uint32();
          break;
        case varint(CommandField::kIsNewCluster):
          reader.skip();
          break;
        case varint(CommandField::kErasesHistory):
          erases = reader.get_uint64() != 0;
          break;
        case text(CommandField::kTimeZone):
          zone = TimeZone::decode(protobuf::view_of(reader));
          if (!zone) return std::nullopt;
          break;
        default:
          return std::nullopt;
      }
    }
  } catch (const protozero::exception&) {
    return std::nullopt;
  }
  if (command.place) command.place = place;
  if (!command.place && place.epoch != 0)
    return std::nullopt;  // the member of the queue is missing
  if (is_awaited ? !replacement : !backup_origin.empty() || !backup_keys.empty())
    return std::nullopt;
  if (command.origin && (command.place || command.requests.size() != 1)) return std::nullopt;
  if (command.header.is_open && command.requests.size() != 1) return std::nullopt;
  const int tasks = int{replacement.has_value()} + int{is_piece} + int{raise.has_value()} +
                    int{scrub.has_value()} + int{erases} + int{zone.has_value()} +
                    int{keep.has_value()};
  if (tasks == 0) return command;
  if (tasks > 1 || command.place || command.origin || !command.requests.empty()) {
    return std::nullopt;
  }
  if (replacement)
    command.task = Replacement{file, replacement->bytes, is_awaited, backup_origin, backup_keys};
  if (is_piece) command.task = Piece{file, piece.offset, piece.bytes};
  if (raise) command.task = *std::move(raise);
  if (scrub) command.task = *scrub;
  if (erases) command.task = HistoryErasure();
  if (zone) command.task = TimeZoneChange{*zone};
  if (keep) command.task = *keep;
  return command;
}

bool keeps(BytesView bytes, std::uint64_t index) {
  const std::optional<Command> command = decode_command(bytes);
  const Keep* const keep = command ? std::get_if<Keep>(&command->task) : nullptr;
  return keep != nullptr && keep->index == index;
}

}  // namespace rqlite::command
