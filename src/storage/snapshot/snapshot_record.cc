#include "storage/snapshot/snapshot_record.h"

#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>
#include <utility>

#include "common/base/protobuf_fields.h"

namespace rqlite::snapshot {
namespace {

using protobuf::fixed64;
using protobuf::read_fields;
using protobuf::text;
using protobuf::varint;

// Protobuf encoding. Field numbers are never reused. Version 1 has no level. Its readers skip
// unknown fields, but reject other versions.
constexpr std::uint32_t kVersion = 2;

enum RecordField : protozero::pbf_tag_type {
  kVersionField = 1,
  kPhase = 2,
  kIndex = 3,
  kTerm = 4,
  kConfState = 5,
  kWalBytes = 6,
  kWalHeader = 7,
  kClusterId = 8,
  kMember = 9,
  kLastInsertRowid = 10,
  kChanges = 11,
  kTotalChanges = 12,
  kForeignKeys = 13,  // absent: the server's own setting
  kStream = 14,
  kJournalSequence = 15,  // absent, like the next two, if there is no journal
  kJournalBytes = 16,
  kJournalChecksum = 17,
  kReplacement = 18,
  kSender = 19,
  kIncomingFile = 20,  // absent, like the next two, if there is none
  kIncomingBytes = 21,
  kIncomingTerm = 22,
  kFormer = 23,  // like kMember, without an address
  kLevel = 24,
  kAwaitsBackup = 25,      // only if it does, which takes cluster level 2
  kSecret = 26,            // likewise
  kHistoryByDefault = 27,  // true at the levels 4 to 8, and ignored
  kHistoryErasedAt = 28,   // likewise if not 0
  kGrowth = 29,            // likewise
  kAutoVacuum = 30,        // only if set, which takes cluster level 5
  kLastChange = 31,        // from cluster level 6 on; absent: the record's index
  kOrigin = 32,            // with the next, only if known, which takes cluster level 6
  kRestoredAt = 33,
  kFoundingLevel = 34,  // only if it is at least 9
  kTimeZone = 35,       // only if set, which takes cluster level 9
};
enum MemberField : protozero::pbf_tag_type {
  kRaftId = 1,
  kNodeId = 2,
  kRaftAddress = 3,
  kReadsOnly = 4,
  kDemoted = 5,
};

enum StreamField : protozero::pbf_tag_type {
  kStreamNodeId = 1,
  kEpoch = 2,
  kLast = 3,
  kUsed = 4,
  kFailuresFrom = 5,
  kStreamMember = 7,
  kSuccessesFirst = 8,  // absent, like the next, if there are none, as below cluster level 4
  kSuccessesBits = 9,
};

enum SenderField : protozero::pbf_tag_type {
  kSenderMember = 1,
  kSenderEpoch = 2,
  kAnsweredBelow = 3,
  kSenderBegun = 4,
};

dedup::StreamPosition read_stream(protozero::pbf_reader reader) {
  dedup::StreamPosition stream;
  while (reader.next()) {
    switch (reader.tag_and_type()) {
      case text(kStreamNodeId):
        stream.node_id = reader.get_string();
        break;
      case fixed64(kEpoch):
        stream.epoch = reader.get_fixed64();
        break;
      case fixed64(kStreamMember):
        stream.member = raft::RaftId(reader.get_fixed64());
        break;
      case fixed64(kLast):
        stream.last = reader.get_fixed64();
        break;
      case varint(kUsed):
        stream.used = raft::Index(reader.get_uint64());
        break;
      case fixed64(kSuccessesFirst):
        stream.successes.first = reader.get_fixed64();
        break;
      case text(kSuccessesBits):
        stream.successes.bits = reader.get_bytes();
        break;
      case fixed64(kFailuresFrom):
        stream.failures_from = reader.get_fixed64();
        break;
      default:
        throw protozero::exception();
    }
  }
  return stream;
}

dedup::SenderPosition read_sender(protozero::pbf_reader reader) {
  dedup::SenderPosition sender;
  while (reader.next()) {
    switch (reader.tag_and_type()) {
      case fixed64(kSenderMember):
        sender.member = raft::RaftId(reader.get_fixed64());
        break;
      case fixed64(kSenderEpoch):
        sender.epoch = reader.get_fixed64();
        break;
      case fixed64(kAnsweredBelow):
        sender.answered_below = reader.get_fixed64();
        break;
      case varint(kSenderBegun):
        sender.begun = raft::Index(reader.get_uint64());
        break;
      default:
        throw protozero::exception();
    }
  }
  return sender;
}

std::pair<raft::RaftId, Member> read_member(protozero::pbf_reader reader) {
  raft::RaftId id;
  Member member;
  while (reader.next()) {
    switch (reader.tag_and_type()) {
      case fixed64(kRaftId):
        id = raft::RaftId(reader.get_fixed64());
        break;
      case text(kNodeId):
        member.node_id = reader.get_string();
        break;
      case text(kRaftAddress):
        member.raft_address = reader.get_string();
        break;
      case varint(kReadsOnly):
        member.wants_vote = reader.get_uint64() == 0;
        break;
      case varint(kDemoted):
        member.is_demoted = reader.get_uint64() != 0;
        break;
      default:
        throw protozero::exception();
    }
  }
  return {id, std::move(member)};
}

SnapshotRecord::Phase phase_of(std::uint32_t number) {
  using Phase = SnapshotRecord::Phase;
  for (Phase phase : {Phase::kComplete, Phase::kIntent, Phase::kReplace, Phase::kDrain}) {
    if (static_cast<std::uint32_t>(phase) == number) return phase;
  }
  throw protozero::exception();
}

// Limit for the former members, which must fit into the snapshot record.
constexpr std::size_t kFormerBytesMax = 16 << 10;

void drop_oldest(std::vector<FormerMember>& former) {
  std::size_t bytes = 0;
  auto first = former.end();
  while (first != former.begin() && bytes <= kFormerBytesMax) {
    --first;
    bytes += first->node_id.size() + 32;
  }
  if (bytes > kFormerBytesMax) former.erase(former.begin(), first + 1);
}

}  // namespace

void retire_members(ReplicatedState& state, const raft::Members& remaining) {
  std::erase_if(state.members, [&](const auto& each) {
    if (remaining.contains(each.first)) return false;
    state.former.push_back({each.first, each.second.node_id});
    return true;
  });
  drop_oldest(state.former);
}

dedup::KnownNodes known_nodes(const ReplicatedState& state) {
  dedup::KnownNodes nodes;
  for (const auto& [id, member] : state.members) nodes.members.emplace(id, member.node_id);
  for (const FormerMember& each : state.former) nodes.former.emplace(each.raft_id, each.node_id);
  nodes.level = state.level;
  return nodes;
}

Bytes encode_snapshot_record(const SnapshotRecord& record) {
  Bytes bytes;
  protozero::pbf_writer writer(bytes);
  writer.add_uint32(kVersionField, kVersion);
  writer.add_uint32(kLevel, record.state.level);
  writer.add_uint32(kPhase, static_cast<std::uint32_t>(record.phase));
  writer.add_uint64(kIndex, record.index.value());
  writer.add_uint64(kTerm, record.term.value());
  writer.add_bytes(kConfState, record.conf_state);
  writer.add_uint64(kWalBytes, record.wal_bytes);
  writer.add_bytes(kWalHeader, record.wal_header);
  writer.add_string(kClusterId, record.state.cluster_id);
  if (!record.state.secret.empty()) writer.add_string(kSecret, record.state.secret);
  if (record.state.awaits_backup) writer.add_bool(kAwaitsBackup, true);
  // Without it, a node that goes back to release 0.8.0 would delete its history.
  if (command::has_history(record.state.level) && record.state.level < command::kNinthLevel) {
    writer.add_bool(kHistoryByDefault, true);
  }
  if (const std::uint64_t erased = record.state.history_erased_at.value(); erased != 0) {
    writer.add_uint64(kHistoryErasedAt, erased);
  }
  if (record.state.founding_level != 0) {
    writer.add_uint32(kFoundingLevel, record.state.founding_level);
  }
  if (record.state.time_zone.is_set()) writer.add_bytes(kTimeZone, record.state.time_zone.encode());
  if (const Restored& restored = record.state.restored; !restored.origin.empty()) {
    writer.add_string(kOrigin, restored.origin);
    writer.add_uint64(kRestoredAt, restored.at.value());
  }
  if (command::records_origin(record.state.level) && record.last_change != raft::Index()) {
    writer.add_uint64(kLastChange, record.last_change.value());
  }
  for (const auto& [id, member] : record.state.members) {
    protozero::pbf_writer nested(writer, kMember);
    nested.add_fixed64(kRaftId, id.value());
    nested.add_string(kNodeId, member.node_id);
    nested.add_string(kRaftAddress, member.raft_address);
    if (!member.wants_vote) nested.add_bool(kReadsOnly, true);
    if (member.is_demoted) nested.add_bool(kDemoted, true);
  }
  for (const FormerMember& each : record.state.former) {
    protozero::pbf_writer nested(writer, kFormer);
    nested.add_fixed64(kRaftId, each.raft_id.value());
    nested.add_string(kNodeId, each.node_id);
  }
  if (record.replacement != 0) writer.add_fixed64(kReplacement, record.replacement);
  const execution::SessionState& session = record.state.session;
  writer.add_sint64(kLastInsertRowid, session.counters.last_insert_rowid);
  writer.add_sint64(kChanges, session.counters.changes);
  writer.add_sint64(kTotalChanges, session.counters.total_changes);
  if (session.foreign_keys) writer.add_bool(kForeignKeys, *session.foreign_keys);
  if (session.growth != 0) writer.add_sint64(kGrowth, session.growth);
  if (session.auto_vacuum) writer.add_uint32(kAutoVacuum, *session.auto_vacuum);
  for (const dedup::StreamPosition& stream : record.state.positions.streams) {
    protozero::pbf_writer nested(writer, kStream);
    nested.add_string(kStreamNodeId, stream.node_id);
    nested.add_fixed64(kEpoch, stream.epoch);
    nested.add_fixed64(kLast, stream.last);
    nested.add_uint64(kUsed, stream.used.value());
    nested.add_fixed64(kFailuresFrom, stream.failures_from);
    nested.add_fixed64(kStreamMember, stream.member.value());
    if (stream.successes.bits.empty()) continue;
    nested.add_fixed64(kSuccessesFirst, stream.successes.first);
    nested.add_bytes(kSuccessesBits, stream.successes.bits);
  }
  for (const dedup::SenderPosition& sender : record.state.positions.senders) {
    protozero::pbf_writer nested(writer, kSender);
    nested.add_fixed64(kSenderMember, sender.member.value());
    nested.add_fixed64(kSenderEpoch, sender.epoch);
    nested.add_fixed64(kAnsweredBelow, sender.answered_below);
    nested.add_uint64(kSenderBegun, sender.begun.value());
  }
  if (const std::optional<IncomingFile>& incoming = record.state.incoming) {
    writer.add_fixed64(kIncomingFile, incoming->file);
    writer.add_uint64(kIncomingBytes, incoming->bytes);
    writer.add_uint64(kIncomingTerm, incoming->term.value());
  }
  if (const dedup::OutcomeJournal::Extent& journal = record.state.journal; journal.sequence != 0) {
    writer.add_uint64(kJournalSequence, journal.sequence);
    writer.add_uint64(kJournalBytes, journal.bytes);
    writer.add_fixed64(kJournalChecksum, journal.checksum);
  }
  return bytes;
}

std::optional<SnapshotRecord> decode_snapshot_record(BytesView bytes) {
  SnapshotRecord record;
  std::uint32_t version = 0;
  IncomingFile incoming;
  sqlite::ChangeCounters& counters = record.state.session.counters;
  const bool is_valid = read_fields(bytes, [&](protozero::pbf_reader& reader) {
    switch (reader.tag_and_type()) {
      case varint(kVersionField):
        version = reader.get_uint32();
        return true;
      case varint(kLevel):
        record.state.level = reader.get_uint32();
        return true;
      case varint(kPhase):
        record.phase = phase_of(reader.get_uint32());
        return true;
      case fixed64(kReplacement):
        record.replacement = reader.get_fixed64();
        return true;
      case varint(kIndex):
        record.index = raft::Index(reader.get_uint64());
        return true;
      case varint(kTerm):
        record.term = raft::Term(reader.get_uint64());
        return true;
      case text(kConfState):
        record.conf_state = reader.get_string();
        return true;
      case varint(kWalBytes):
        record.wal_bytes = reader.get_uint64();
        return true;
      case text(kWalHeader):
        record.wal_header = reader.get_string();
        return true;
      case text(kClusterId):
        record.state.cluster_id = reader.get_string();
        return true;
      case text(kSecret):
        record.state.secret = reader.get_string();
        return true;
      case varint(kAwaitsBackup):
        record.state.awaits_backup = reader.get_uint64() != 0;
        return true;
      case varint(kHistoryByDefault):
        reader.skip();
        return true;
      case varint(kHistoryErasedAt):
        record.state.history_erased_at = raft::Index(reader.get_uint64());
        return true;
      case text(kOrigin):
        record.state.restored.origin = reader.get_string();
        return true;
      case varint(kFoundingLevel):
        record.state.founding_level = reader.get_uint32();
        return true;
      case text(kTimeZone): {
        const std::optional<TimeZone> zone = TimeZone::decode(protobuf::view_of(reader));
        if (zone) record.state.time_zone = *zone;
        return zone.has_value();
      }
      case varint(kRestoredAt):
        record.state.restored.at = raft::Index(reader.get_uint64());
        return true;
      case varint(kLastChange):
        record.last_change = raft::Index(reader.get_uint64());
        return true;
      case text(kMember):
        record.state.members.insert(read_member(reader.get_message()));
        return true;
      case text(kFormer): {
        auto [id, member] = read_member(reader.get_message());
        record.state.former.push_back({id, std::move(member.node_id)});
        return true;
      }
      case varint(kLastInsertRowid):
        counters.last_insert_rowid = reader.get_sint64();
        return true;
      case varint(kChanges):
        counters.changes = reader.get_sint64();
        return true;
      case varint(kTotalChanges):
        counters.total_changes = reader.get_sint64();
        return true;
      case varint(kForeignKeys):
        record.state.session.foreign_keys = reader.get_uint64() != 0;
        return true;
      case varint(kAutoVacuum):
        record.state.session.auto_vacuum = static_cast<std::uint8_t>(reader.get_uint64());
        return true;
      case varint(kGrowth):
        record.state.session.growth = reader.get_sint64();
        return true;
      case text(kStream):
        record.state.positions.streams.push_back(read_stream(reader.get_message()));
        return true;
      case text(kSender):
        record.state.positions.senders.push_back(read_sender(reader.get_message()));
        return true;
      case varint(kJournalSequence):
        record.state.journal.sequence = reader.get_uint64();
        return true;
      case varint(kJournalBytes):
        record.state.journal.bytes = reader.get_uint64();
        return true;
      case fixed64(kJournalChecksum):
        record.state.journal.checksum = reader.get_fixed64();
        return true;
      case fixed64(kIncomingFile):
        incoming.file = reader.get_fixed64();
        record.state.incoming.emplace();
        return true;
      case varint(kIncomingBytes):
        incoming.bytes = reader.get_uint64();
        return true;
      case varint(kIncomingTerm):
        incoming.term = raft::Term(reader.get_uint64());
        return true;
      default:
        return false;
    }
  });
  if (record.state.incoming) record.state.incoming = incoming;
  if (record.last_change == raft::Index()) record.last_change = record.index;
  if (!is_valid || version < 1 || version > kVersion) return std::nullopt;
  return record;
}

std::uint32_t level_in_snapshot_record(BytesView bytes) {
  try {
    protozero::pbf_reader reader(bytes.data(), bytes.size());
    if (reader.next(kLevel))
      return reader.tag_and_type() == varint(kLevel) ? reader.get_uint32() : 0;
  } catch (const protozero::exception&) {
    return 0;
  }
  return command::kFirstLevel;
}

}  // namespace rqlite::snapshot
