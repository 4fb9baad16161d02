#include "storage/snapshot/snapshot_record.h"

#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>
#include <utility>

namespace rqlite::snapshot {
namespace {

using protozero::pbf_wire_type;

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
  kHistoryByDefault = 27,  // only if true, which takes cluster level 4
  kHistoryErasedAt = 28,   // likewise if not 0
  kGrowth = 29,            // likewise
};
enum MemberField : protozero::pbf_tag_type {
  kRaftId = 1,
  kNodeId = 2,
  kRaftAddress = 3,
  kReadsOnly = 4,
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

// Returns `reader` if its field has wire type `form`; else throws: other nodes may send anything.
protozero::pbf_reader& reader_of(protozero::pbf_reader& reader, pbf_wire_type form) {
  if (!reader.has_wire_type(form)) throw protozero::exception();
  return reader;
}

dedup::StreamPosition read_stream(protozero::pbf_reader reader) {
  dedup::StreamPosition stream;
  while (reader.next()) {
    switch (reader.tag()) {
      case kStreamNodeId:
        stream.node_id = reader_of(reader, pbf_wire_type::length_delimited).get_string();
        break;
      case kEpoch:
        stream.epoch = reader_of(reader, pbf_wire_type::fixed64).get_fixed64();
        break;
      case kStreamMember:
        stream.member = raft::RaftId(reader_of(reader, pbf_wire_type::fixed64).get_fixed64());
        break;
      case kLast:
        stream.last = reader_of(reader, pbf_wire_type::fixed64).get_fixed64();
        break;
      case kUsed:
        stream.used = raft::Index(reader_of(reader, pbf_wire_type::varint).get_uint64());
        break;
      case kSuccessesFirst:
        stream.successes.first = reader_of(reader, pbf_wire_type::fixed64).get_fixed64();
        break;
      case kSuccessesBits:
        stream.successes.bits = reader_of(reader, pbf_wire_type::length_delimited).get_bytes();
        break;
      case kFailuresFrom:
        stream.failures_from = reader_of(reader, pbf_wire_type::fixed64).get_fixed64();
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
    switch (reader.tag()) {
      case kSenderMember:
        sender.member = raft::RaftId(reader_of(reader, pbf_wire_type::fixed64).get_fixed64());
        break;
      case kSenderEpoch:
        sender.epoch = reader_of(reader, pbf_wire_type::fixed64).get_fixed64();
        break;
      case kAnsweredBelow:
        sender.answered_below = reader_of(reader, pbf_wire_type::fixed64).get_fixed64();
        break;
      case kSenderBegun:
        sender.begun = raft::Index(reader_of(reader, pbf_wire_type::varint).get_uint64());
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
    switch (reader.tag()) {
      case kRaftId:
        id = raft::RaftId(reader_of(reader, pbf_wire_type::fixed64).get_fixed64());
        break;
      case kNodeId:
        member.node_id = reader_of(reader, pbf_wire_type::length_delimited).get_string();
        break;
      case kRaftAddress:
        member.raft_address = reader_of(reader, pbf_wire_type::length_delimited).get_string();
        break;
      case kReadsOnly:
        member.wants_vote = reader_of(reader, pbf_wire_type::varint).get_uint64() == 0;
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
  if (record.state.has_history_by_default) writer.add_bool(kHistoryByDefault, true);
  if (const std::uint64_t erased = record.state.history_erased_at.value(); erased != 0) {
    writer.add_uint64(kHistoryErasedAt, erased);
  }
  for (const auto& [id, member] : record.state.members) {
    protozero::pbf_writer nested(writer, kMember);
    nested.add_fixed64(kRaftId, id.value());
    nested.add_string(kNodeId, member.node_id);
    nested.add_string(kRaftAddress, member.raft_address);
    if (!member.wants_vote) nested.add_bool(kReadsOnly, true);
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
  try {
    protozero::pbf_reader reader(bytes.data(), bytes.size());
    while (reader.next()) {
      switch (reader.tag()) {
        case kVersionField:
          version = reader_of(reader, pbf_wire_type::varint).get_uint32();
          break;
        case kLevel:
          record.state.level = reader_of(reader, pbf_wire_type::varint).get_uint32();
          break;
        case kPhase:
          record.phase = phase_of(reader_of(reader, pbf_wire_type::varint).get_uint32());
          break;
        case kReplacement:
          record.replacement = reader_of(reader, pbf_wire_type::fixed64).get_fixed64();
          break;
        case kIndex:
          record.index = raft::Index(reader_of(reader, pbf_wire_type::varint).get_uint64());
          break;
        case kTerm:
          record.term = raft::Term(reader_of(reader, pbf_wire_type::varint).get_uint64());
          break;
        case kConfState:
          record.conf_state = reader_of(reader, pbf_wire_type::length_delimited).get_string();
          break;
        case kWalBytes:
          record.wal_bytes = reader_of(reader, pbf_wire_type::varint).get_uint64();
          break;
        case kWalHeader:
          record.wal_header = reader_of(reader, pbf_wire_type::length_delimited).get_string();
          break;
        case kClusterId:
          record.state.cluster_id = reader_of(reader, pbf_wire_type::length_delimited).get_string();
          break;
        case kSecret:
          record.state.secret = reader_of(reader, pbf_wire_type::length_delimited).get_string();
          break;
        case kAwaitsBackup:
          record.state.awaits_backup = reader_of(reader, pbf_wire_type::varint).get_uint64() != 0;
          break;
        case kHistoryByDefault:
          record.state.has_history_by_default =
              reader_of(reader, pbf_wire_type::varint).get_uint64() != 0;
          break;
        case kHistoryErasedAt:
          record.state.history_erased_at =
              raft::Index(reader_of(reader, pbf_wire_type::varint).get_uint64());
          break;
        case kMember:
          record.state.members.insert(
              read_member(reader_of(reader, pbf_wire_type::length_delimited).get_message()));
          break;
        case kFormer: {
          auto [id, member] =
              read_member(reader_of(reader, pbf_wire_type::length_delimited).get_message());
          record.state.former.push_back({id, std::move(member.node_id)});
          break;
        }
        case kLastInsertRowid:
          counters.last_insert_rowid = reader_of(reader, pbf_wire_type::varint).get_sint64();
          break;
        case kChanges:
          counters.changes = reader_of(reader, pbf_wire_type::varint).get_sint64();
          break;
        case kTotalChanges:
          counters.total_changes = reader_of(reader, pbf_wire_type::varint).get_sint64();
          break;
        case kForeignKeys:
          record.state.session.foreign_keys =
              reader_of(reader, pbf_wire_type::varint).get_uint64() != 0;
          break;
        case kGrowth:
          record.state.session.growth = reader_of(reader, pbf_wire_type::varint).get_sint64();
          break;
        case kStream:
          record.state.positions.streams.push_back(
              read_stream(reader_of(reader, pbf_wire_type::length_delimited).get_message()));
          break;
        case kSender:
          record.state.positions.senders.push_back(
              read_sender(reader_of(reader, pbf_wire_type::length_delimited).get_message()));
          break;
        case kJournalSequence:
          record.state.journal.sequence = reader_of(reader, pbf_wire_type::varint).get_uint64();
          break;
        case kJournalBytes:
          record.state.journal.bytes = reader_of(reader, pbf_wire_type::varint).get_uint64();
          break;
        case kJournalChecksum:
          record.state.journal.checksum = reader_of(reader, pbf_wire_type::fixed64).get_fixed64();
          break;
        case kIncomingFile:
          incoming.file = reader_of(reader, pbf_wire_type::fixed64).get_fixed64();
          record.state.incoming.emplace();
          break;
        case kIncomingBytes:
          incoming.bytes = reader_of(reader, pbf_wire_type::varint).get_uint64();
          break;
        case kIncomingTerm:
          incoming.term = raft::Term(reader_of(reader, pbf_wire_type::varint).get_uint64());
          break;
        default:
          return std::nullopt;
      }
    }
  } catch (const protozero::exception&) {
    return std::nullopt;
  }
  if (record.state.incoming) record.state.incoming = incoming;
  if (version < 1 || version > kVersion) return std::nullopt;
  return record;
}

std::uint32_t level_in_snapshot_record(BytesView bytes) {
  try {
    protozero::pbf_reader reader(bytes.data(), bytes.size());
    if (reader.next(kLevel)) return reader_of(reader, pbf_wire_type::varint).get_uint32();
  } catch (const protozero::exception&) {
    return 0;
  }
  return command::kFirstLevel;
}

}  // namespace rqlite::snapshot
