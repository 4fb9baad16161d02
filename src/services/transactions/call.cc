#include "services/transactions/call.h"

#include <fmt/format.h>

#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>
#include <utility>

#include "cluster/peer/peer_protocol.h"
#include "common/base/protobuf_fields.h"
#include "common/base/random.h"

namespace rqlite::transactions {
namespace {

constexpr std::size_t kHostDigits = 16;
constexpr std::size_t kNameDigits = 48;

// Field numbers are never reused, because other releases read them.
struct CallField {
  enum : protozero::pbf_tag_type {
    kName = 1,
    kLevel = 2,
    kReadsOnly = 3,
    kSettings = 4,  // a request without statements, for its flags and its session
    kUser = 5,
    kNumber = 6,
    kRequest = 7,
    kTimeout = 8,
    kEnd = 9,
    kKey = 10,
    kInteractive = 11,
    kImmediate = 12,
    kSenderName = 13,
    kSenderLimits = 14,
  };
};
struct ReplyField {
  enum : protozero::pbf_tag_type {
    kState = 1,
    kWhy = 2,
    kName = 3,
    kResults = 4,  // peer::BatchResults, with the index and one result
    kSavepoints = 5,
    kStored = 6,
  };
};

template <typename Enum>
Enum read_enum(protozero::pbf_reader& reader, Enum last) {
  const std::uint64_t value = reader.get_uint64();
  if (value > static_cast<std::uint64_t>(last)) throw protozero::exception();
  return static_cast<Enum>(value);
}

Bytes read_request(protozero::pbf_reader& reader) {
  Bytes request = reader.get_bytes();
  if (!command::is_one_request(request)) throw protozero::exception();
  return request;
}

bool read_field(protozero::pbf_reader& reader, Call& call) {
  switch (reader.tag_and_type()) {
    case protobuf::text(CallField::kName):
      call.name = reader.get_string();
      break;
    case protobuf::varint(CallField::kLevel):
      call.begin.level = read_enum(reader, execution::Level::kStrong);
      break;
    case protobuf::varint(CallField::kReadsOnly):
      call.begin.reads_only = reader.get_uint64() != 0;
      break;
    case protobuf::text(CallField::kSettings): {
      const Bytes request = read_request(reader);
      const command::RequestReader settings(command::first_request(request));
      call.begin.native = settings.flags().native;
      call.begin.script = settings.flags().script;
      call.begin.session = settings.session();
      break;
    }
    case protobuf::varint(CallField::kInteractive):
      call.begin.is_interactive = reader.get_uint64() != 0;
      break;
    case protobuf::varint(CallField::kImmediate):
      call.begin.is_immediate = reader.get_uint64() != 0;
      break;
    case protobuf::text(CallField::kUser):
      call.user = reader.get_string();
      break;
    case protobuf::text(CallField::kSenderName):
      call.sender.name = reader.get_string();
      break;
    case protobuf::text(CallField::kSenderLimits):
      call.sender.limits = reader.get_bytes();
      break;
    case protobuf::varint(CallField::kNumber):
      call.number = reader.get_uint64();
      break;
    case protobuf::text(CallField::kRequest):
      call.request = read_request(reader);
      break;
    case protobuf::varint(CallField::kTimeout):
      call.timeout = Nanos(reader.get_int64());
      break;
    case protobuf::varint(CallField::kEnd):
      call.end = read_enum(reader, Call::End::kRollBack);
      break;
    case protobuf::text(CallField::kKey):
      call.key = reader.get_string();
      break;
    default:
      return false;
  }
  return true;
}

bool read_field(protozero::pbf_reader& reader, Reply& reply) {
  switch (reader.tag_and_type()) {
    case protobuf::varint(ReplyField::kState):
      reply.state = read_enum(reader, State::kUnknown);
      break;
    case protobuf::text(ReplyField::kWhy):
      reply.why = reader.get_string();
      break;
    case protobuf::text(ReplyField::kName):
      reply.name = reader.get_string();
      break;
    case protobuf::text(ReplyField::kResults): {
      const protozero::data_view view = reader.get_view();
      auto results = peer::decode_batch_results({view.data(), view.size()});
      if (!results || results->results.size() != 1) throw protozero::exception();
      reply.index = results->index;
      reply.result = std::move(results->results.front());
      break;
    }
    case protobuf::varint(ReplyField::kSavepoints):
      reply.savepoints = reader.get_uint32();
      break;
    case protobuf::varint(ReplyField::kStored):
      reply.stored = read_enum(reader, Stored::kYes);
      break;
    default:
      return false;
  }
  return true;
}

template <typename Message>
std::optional<Message> decode_message(BytesView bytes) {
  Message message;
  const auto field = [&message](protozero::pbf_reader& from) { return read_field(from, message); };
  if (!protobuf::read_fields(bytes, field)) return std::nullopt;
  return message;
}

}  // namespace

std::string make_name(raft::RaftId host) {
  const std::uint64_t high = random_from_system();
  return fmt::format("{:016x}{:016x}{:016x}", host.value(), high, random_from_system());
}

std::optional<raft::RaftId> host_in(std::string_view name) {
  if (name.size() != kNameDigits) return std::nullopt;
  return peer::raft_id_of(name.substr(0, kHostDigits));
}

Bytes encode(const Call& call) {
  Bytes encoded;
  protozero::pbf_writer to(encoded);
  if (call.name.empty()) {
    Bytes settings;
    command::RequestBuilder(
        settings, {.unified = true, .native = call.begin.native, .script = call.begin.script})
        .set_session(call.begin.session);
    to.add_bytes(CallField::kSettings, settings);
    to.add_uint32(CallField::kLevel, static_cast<std::uint32_t>(call.begin.level));
    if (call.begin.is_interactive) to.add_bool(CallField::kInteractive, true);
    if (call.begin.is_immediate) to.add_bool(CallField::kImmediate, true);
  }
  to.add_bool(CallField::kReadsOnly, call.begin.reads_only);
  to.add_string(CallField::kName, call.name);
  to.add_string(CallField::kUser, call.user);
  if (!call.sender.name.empty()) to.add_string(CallField::kSenderName, call.sender.name);
  if (call.sender.is_limited()) to.add_bytes(CallField::kSenderLimits, call.sender.limits);
  if (call.number) to.add_uint64(CallField::kNumber, *call.number);
  if (!call.request.empty()) to.add_bytes(CallField::kRequest, call.request);
  to.add_int64(CallField::kTimeout, call.timeout.count());
  to.add_uint32(CallField::kEnd, static_cast<std::uint32_t>(call.end));
  to.add_string(CallField::kKey, call.key);
  return encoded;
}

std::optional<Call> decode_call(BytesView bytes) { return decode_message<Call>(bytes); }

Bytes encode(Reply reply) {
  peer::BatchResults results{reply.index, {}};
  results.results.push_back(std::move(reply.result));
  Bytes encoded;
  protozero::pbf_writer to(encoded);
  to.add_uint32(ReplyField::kState, static_cast<std::uint32_t>(reply.state));
  to.add_string(ReplyField::kWhy, reply.why);
  to.add_string(ReplyField::kName, reply.name);
  to.add_bytes(ReplyField::kResults, peer::encode(results));
  to.add_uint32(ReplyField::kSavepoints, reply.savepoints);
  if (reply.stored != Stored::kUnknown) {
    to.add_uint32(ReplyField::kStored, static_cast<std::uint32_t>(reply.stored));
  }
  return encoded;
}

std::optional<Reply> decode_reply(BytesView bytes) { return decode_message<Reply>(bytes); }

}  // namespace rqlite::transactions
