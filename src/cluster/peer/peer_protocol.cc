#include "cluster/peer/peer_protocol.h"

#include <fmt/format.h>
#include <xxhash.h>
#include <zstd.h>

#include <algorithm>
#include <charconv>
#include <protozero/pbf_writer.hpp>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/protobuf_fields.h"
#include "common/base/text.h"
#include "storage/raft/members.h"

namespace rqlite::peer {

namespace {

using protobuf::fixed64;
using protobuf::read_fields;
using protobuf::text;
using protobuf::varint;

using Key = command::RequestResult::Key;

constexpr std::size_t kChecksumBytes = 8;
constexpr int kRefused = 403;

// The times of its statements; empty if they were not requested.
std::vector<double> times_of(const command::RequestResult& result) {
  std::vector<double> times;
  for (const command::StatementResult& each : result.statements) times.push_back(each.seconds);
  if (std::all_of(times.begin(), times.end(), [](double time) { return time == 0; })) return {};
  return times;
}

// False if there is not one for each statement.
template <typename Times>
bool set_times(command::RequestResult& result, const Times& times) {
  if (times.size() != result.statements.size()) return false;
  auto each = result.statements.begin();
  for (const double time : times) (each++)->seconds = time;
  return true;
}

bool read_identity(protozero::pbf_reader& reader, NodeIdentity& identity) {
  switch (reader.tag_and_type()) {
    case fixed64(1):
      identity.raft_id = raft::RaftId(reader.get_fixed64());
      return true;
    case text(2):
      identity.node_id = reader.get_string();
      return true;
    case fixed64(7):
      identity.process = reader.get_fixed64();
      return true;
    case text(8): {
      const std::optional<command::Release> release = command::release_of(reader.get_string());
      if (release) identity.release = *release;
      return release.has_value();
    }
    default:
      return false;
  }
}

void write_identity(protozero::pbf_writer& writer, const NodeIdentity& identity) {
  writer.add_fixed64(1, identity.raft_id.value());
  writer.add_string(2, identity.node_id);
  if (identity.process != 0) writer.add_fixed64(7, identity.process);
  writer.add_string(8, command::to_text(identity.release));
}

}  // namespace

Bytes encode(const NodeIdentity& identity) {
  Bytes bytes;
  protozero::pbf_writer writer(bytes);
  write_identity(writer, identity);
  return bytes;
}

std::optional<NodeIdentity> decode_node_identity(BytesView bytes) {
  NodeIdentity identity;
  identity.release = {0, 0, {}};
  const bool ok = read_fields(
      bytes, [&](protozero::pbf_reader& reader) { return read_identity(reader, identity); });
  if (!ok || identity.raft_id == raft::RaftId()) return std::nullopt;
  return identity;
}

Bytes encode(const JoinRequest& request) {
  Bytes bytes;
  protozero::pbf_writer writer(bytes);
  write_identity(writer, request.identity);
  writer.add_string(3, request.raft_address);
  writer.add_bool(4, request.wants_vote);
  writer.add_string(5, request.cluster_id);
  if (request.asks_again) writer.add_bool(6, true);
  return bytes;
}

std::optional<JoinRequest> decode_join_request(BytesView bytes) {
  JoinRequest request;
  request.wants_vote = false;
  request.identity.release = {0, 0, {}};
  const bool ok = read_fields(bytes, [&](protozero::pbf_reader& reader) {
    switch (reader.tag_and_type()) {
      case text(3):
        request.raft_address = reader.get_string();
        return true;
      case varint(4):
        request.wants_vote = reader.get_uint64() != 0;
        return true;
      case text(5):
        request.cluster_id = reader.get_string();
        return true;
      case varint(6):
        request.asks_again = reader.get_uint64() != 0;
        return true;
      default:
        return read_identity(reader, request.identity);
    }
  });
  if (!ok || request.identity.raft_id == raft::RaftId() || request.identity.node_id.empty() ||
      request.raft_address.empty()) {
    return std::nullopt;
  }
  return request;
}

Bytes encode(const NodeMeta& meta) {
  Bytes bytes;
  protozero::pbf_writer writer(bytes);
  writer.add_string(1, meta.api_url);
  writer.add_string(2, meta.version);
  writer.add_uint64(3, meta.commit.value());
  writer.add_uint32(4, meta.level);
  if (meta.has_backup) writer.add_bool(5, true);
  if (meta.is_suspect) writer.add_bool(6, true);
  return bytes;
}

std::optional<NodeMeta> decode_node_meta(BytesView bytes) {
  NodeMeta meta;
  meta.level = 0;
  const bool ok = read_fields(bytes, [&](protozero::pbf_reader& reader) {
    switch (reader.tag_and_type()) {
      case text(1):
        meta.api_url = reader.get_string();
        return true;
      case text(2):
        meta.version = reader.get_string();
        return true;
      case varint(3):
        meta.commit = raft::Index(reader.get_uint64());
        return true;
      case varint(4):
        meta.level = reader.get_uint32();
        return true;
      case varint(5):
        meta.has_backup = reader.get_uint64() != 0;
        return true;
      case varint(6):
        meta.is_suspect = reader.get_uint64() != 0;
        return true;
      default:
        return false;
    }
  });
  if (!ok) return std::nullopt;
  return meta;
}

Bytes encode(const SnapshotOffer& offer) {
  Bytes bytes;
  protozero::pbf_writer writer(bytes);
  writer.add_fixed64(1, offer.id);
  writer.add_bytes(2, snapshot::encode_snapshot_record(offer.record));
  writer.add_uint64(3, offer.main_bytes);
  if (offer.wants_packing) writer.add_uint64(4, 1);
  return bytes;
}

std::optional<SnapshotOffer> decode_snapshot_offer(BytesView bytes) {
  SnapshotOffer offer;
  std::optional<snapshot::SnapshotRecord> record;
  const bool ok = read_fields(bytes, [&](protozero::pbf_reader& reader) {
    switch (reader.tag_and_type()) {
      case fixed64(1):
        offer.id = reader.get_fixed64();
        return true;
      case text(2): {
        const auto view = reader.get_view();
        record = snapshot::decode_snapshot_record({view.data(), view.size()});
        return true;
      }
      case varint(3):
        offer.main_bytes = reader.get_uint64();
        return true;
      case varint(4):
        offer.wants_packing = reader.get_uint64() != 0;
        return true;
      default:
        return false;
    }
  });
  if (!ok || !record || record->phase != snapshot::SnapshotRecord::Phase::kComplete ||
      !raft::read_members(record->conf_state)) {
    return std::nullopt;
  }
  offer.record = std::move(*record);
  return offer;
}

Bytes encode_part(Bytes content) {
  append_number(content, static_cast<std::uint64_t>(XXH3_64bits(content.data(), content.size())));
  return content;
}

std::optional<Bytes> decode_part(Bytes part) {
  if (part.size() < kChecksumBytes) return std::nullopt;
  const std::size_t size = part.size() - kChecksumBytes;
  if (load_number<std::uint64_t>(part.data() + size) != XXH3_64bits(part.data(), size)) {
    return std::nullopt;
  }
  part.resize(size);
  return part;
}

Bytes encode(const BatchResults& results) {
  Bytes bytes;
  protozero::pbf_writer writer(bytes);
  writer.add_uint64(1, results.index.value());
  for (const command::RequestResult& each : results.results) {
    writer.add_bytes(2, command::encode_result(each));
    if (each.key != Key::kFirst) writer.add_uint64(3, static_cast<std::uint64_t>(each.key));
    if (const std::vector<double> times = times_of(each); !times.empty()) {
      writer.add_packed_double(4, times.begin(), times.end());
    }
    if (each.index != 0) writer.add_uint64(6, each.index);
    for (std::size_t i = 0; i < each.statements.size(); i++) {
      if (each.statements[i].is_local) writer.add_uint64(5, i);
    }
  }
  return bytes;
}

std::optional<BatchResults> decode_batch_results(BytesView bytes) {
  BatchResults results;
  bool whole = true;
  const bool ok = read_fields(bytes, [&](protozero::pbf_reader& reader) {
    switch (reader.tag_and_type()) {
      case varint(1):
        results.index = raft::Index(reader.get_uint64());
        return true;
      case text(2): {
        const auto view = reader.get_view();
        auto result = command::decode_result({view.data(), view.size()});
        whole = whole && result.has_value();
        if (result) results.results.push_back(std::move(*result));
        return true;
      }
      case varint(3): {
        const std::uint64_t key = reader.get_uint64();
        whole =
            whole && !results.results.empty() && key <= static_cast<std::uint64_t>(Key::kReused);
        if (whole) results.results.back().key = static_cast<Key>(key);
        return true;
      }
      case text(4): {
        const auto times = reader.get_packed_double();
        whole = whole && !results.results.empty() && set_times(results.results.back(), times);
        return true;
      }
      case varint(5): {
        const std::uint64_t statement = reader.get_uint64();
        whole = whole && !results.results.empty() &&
                statement < results.results.back().statements.size();
        if (whole) results.results.back().statements[statement].is_local = true;
        return true;
      }
      case varint(6): {
        const std::uint64_t index = reader.get_uint64();
        whole = whole && !results.results.empty();
        if (whole) results.results.back().index = index;
        return true;
      }
      default:
        return false;
    }
  });
  if (!ok || !whole) return std::nullopt;
  return results;
}

std::string make_pass(const std::string& cluster_id, const std::string& secret) {
  return secret.empty() ? cluster_id : cluster_id + " " + secret;
}

std::string_view cluster_in(std::string_view pass) { return pass.substr(0, pass.find(' ')); }

std::string_view secret_in(std::string_view pass) {
  const std::size_t space = pass.find(' ');
  return space == std::string_view::npos ? "" : pass.substr(space + 1);
}

net::Response failure(const Status& why) {
  // An invalid request stays invalid; all other failures may be temporary.
  const int status = why.code() == Code::kInvalid ? kRefused : 503;
  net::Response response{status, net::kTextType, {}, why.text()};
  response.headers.emplace_back(kCodeHeader, std::to_string(static_cast<int>(why.code())));
  return response;
}

net::Response failure_as_leader(const Status& why) {
  net::Response response = failure(why);
  response.status = 503;
  return response;
}

namespace {

std::optional<Code> code_in(const net::HeaderFields& headers) {
  const std::optional<std::string_view> field = net::find_field(headers, kCodeHeader);
  unsigned code = 0;
  const bool known =
      field &&
      std::from_chars(field->data(), field->data() + field->size(), code).ec == std::errc();
  if (!known || code == 0 || code > static_cast<unsigned>(Code::kFailed)) return std::nullopt;
  return static_cast<Code>(code);
}

Status unexpected(Code code, int status, BytesView body) {
  return {code, fmt::format("unexpected answer {} of another node: {}", status, message_in(body))};
}

}  // namespace

Status failure_of(int status, const net::HeaderFields& headers, BytesView body) {
  const std::optional<Code> code = code_in(headers);
  return code ? Status(*code, std::string(body)) : unexpected(Code::kUnavailable, status, body);
}

Status failure_of_leader(int status, const net::HeaderFields& headers, BytesView body) {
  if (status == kRefused) {
    return Status(Code::kNotLeader, failure_of(status, headers, body).text())
        .with_context("another node answers at the leader's address");
  }
  if (!code_in(headers)) return unexpected(Code::kUnknown, status, body);
  return failure_of(status, headers, body);
}

std::string message_in(BytesView body) {
  std::string text = without_line_end(std::string(body));
  // The response may not come from a node.
  std::replace_if(text.begin(), text.end(), is_ascii_control, ' ');
  return text;
}

std::string to_text(const command::Origin& origin) {
  return fmt::format("{:x}-{:x}-{:x}-{:x}", origin.member, origin.epoch, origin.number,
                     origin.answered_below);
}

std::optional<command::Origin> origin_of(const net::Request& request) {
  const std::optional<std::string_view> field = header_of(request, kOriginHeader);
  if (!field) return std::nullopt;
  command::Origin origin;
  std::string_view text = *field;
  for (std::uint64_t* each : {&origin.member, &origin.epoch, &origin.number}) {
    if (!take_integer(text, *each, '-', 16)) return std::nullopt;
  }
  const std::optional<std::uint64_t> answered_below = to_number(text, 16);
  if (!answered_below) return std::nullopt;
  origin.answered_below = *answered_below;
  return origin;
}

std::string to_text(raft::RaftId id) { return fmt::format("{:016x}", id.value()); }

std::optional<raft::RaftId> raft_id_of(std::string_view text) {
  const std::uint64_t value = to_number(text, 16).value_or(0);
  if (value == 0) return std::nullopt;
  return raft::RaftId(value);
}

std::optional<std::string_view> header_of(const net::Request& request, std::string_view name) {
  const std::vector<std::string_view> values = request.headers->values(name);
  if (values.size() != 1) return std::nullopt;
  return values.front();
}

namespace {

constexpr int kLevel = 1;

}  // namespace

Bytes pack(BytesView bytes) {
  Bytes packed(ZSTD_compressBound(bytes.size()), '\0');
  const std::size_t size =
      ZSTD_compress(packed.data(), packed.size(), bytes.data(), bytes.size(), kLevel);
  CHECK(ZSTD_isError(size) == 0);  // there is room, so only memory can be lacking
  packed.resize(size);
  return packed;
}

std::optional<Bytes> unpack(BytesView packed, std::size_t bytes_max) {
  // The size in the frame's header, checked before memory is allocated.
  const unsigned long long size = ZSTD_getFrameContentSize(packed.data(), packed.size());
  if (size == ZSTD_CONTENTSIZE_UNKNOWN || size == ZSTD_CONTENTSIZE_ERROR || size > bytes_max) {
    return std::nullopt;
  }
  Bytes bytes(static_cast<std::size_t>(size), '\0');
  const std::size_t got = ZSTD_decompress(bytes.data(), bytes.size(), packed.data(), packed.size());
  if (ZSTD_isError(got) != 0 || got != bytes.size()) return std::nullopt;
  return bytes;
}

}  // namespace rqlite::peer
