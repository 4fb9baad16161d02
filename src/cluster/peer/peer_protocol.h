#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/status.h"
#include "common/net/header_fields.h"
#include "common/net/message.h"
#include "storage/command/command.h"
#include "storage/command/release.h"
#include "storage/command/result.h"
#include "storage/raft/types.h"
#include "storage/snapshot/snapshot_record.h"

namespace rqlite::peer {

// The protocol between nodes: HTTP/1.1 on the inter-node port. Bodies are in protobuf's encoding;
// field numbers are never reused.

// The beginning of all paths.
inline constexpr std::string_view kProtocol = "/peer/2/";

// The sender's pass, in every request except from nodes without a cluster: the cluster's id and,
// after a space, its secret. Members of another cluster refuse the request. The id alone opens
// nothing, because any node that asks gets it, and backups name it. A cluster gets its secret
// from its first leader.
inline constexpr std::string_view kClusterHeader = "Rqlite-Cluster";
std::string make_pass(const std::string& cluster_id, const std::string& secret);
// The parts of a pass.
std::string_view cluster_in(std::string_view pass);
std::string_view secret_in(std::string_view pass);
// The -database of a node that joins or bootstraps.
inline constexpr std::string_view kDatabaseHeader = "Rqlite-Database";
inline constexpr const char* kDefaultDatabase = "default";
// Sender and receiver, as Raft ids in hexadecimal.
inline constexpr std::string_view kFromHeader = "Rqlite-From";
inline constexpr std::string_view kToHeader = "Rqlite-To";
// The command::Release of a stream's sender.
inline constexpr std::string_view kReleaseHeader = "Rqlite-Release";
// The address of a stream's sender.
inline constexpr std::string_view kAddressHeader = "Rqlite-Address";

// GET with an Upgrade to kStreamProtocol: frames from one member's Raft core to another's. With
// "log" in the query, those that carry entries.
inline constexpr std::string_view kStreamPath = "/peer/2/stream";
inline constexpr std::string_view kStreamProtocol = "rqlite-raft";
// The last byte of a frame: it holds a plain message, or one that announces a snapshot.
inline constexpr char kMessageFrame = 'm';
inline constexpr char kSnapshotFrame = 's';
// The largest entry is a request of 256 MiB.
inline constexpr std::size_t kFrameBytesMax = 320 << 20;

inline constexpr std::string_view kIdentityPath = "/peer/2/identity";  // GET: NodeIdentity
inline constexpr std::string_view kJoinPath = "/peer/2/join";          // POST JoinRequest
inline constexpr std::string_view kMetaPath = "/peer/2/meta";          // GET: NodeMeta
// GET: SnapshotOffer. Release 0.8.0 offers none during a load without "incoming=1" in the query.
inline constexpr std::string_view kSnapshotPath = "/peer/2/snapshot";
inline constexpr std::string_view kPartPath = "/peer/2/snapshot/part";  // GET: SnapshotPart
// POST, with the reason if it did not arrive
inline constexpr std::string_view kSnapshotDonePath = "/peer/2/snapshot/done";
inline constexpr std::string_view kBatchPath = "/peer/2/batch";  // POST a batch: BatchResults
// POST one request, with its command::Origin and the fields of requests::Requests::Terms as
// numbers: BatchResults
inline constexpr std::string_view kRequestPath = "/peer/2/request";
// POST a transactions::Call: its Reply
inline constexpr std::string_view kTransactionPath = "/peer/2/transaction";
// GET, of a leader: BatchResults without results, once it has applied everything up to "index"
inline constexpr std::string_view kAppliedPath = "/peer/2/applied";
// Prefix of the path of a client request that another node passes on.
inline constexpr std::string_view kForwardPath = "/peer/2/forward";
// The command::Origin of such a request, if it may write and may be repeated. Its errors are sent
// as failures between nodes.
inline constexpr std::string_view kOriginHeader = "Rqlite-Origin";
std::string to_text(const command::Origin& origin);
std::optional<command::Origin> origin_of(const net::Request& request);

// How a node identifies itself to one that only knows its address.
struct NodeIdentity {
  raft::RaftId raft_id;
  std::string node_id;
  // Random for each start of the process: tells it from one with a copy of its data. Zero: unknown.
  std::uint64_t process = 0;
  command::Release release = {};
};
Bytes encode(const NodeIdentity& identity);
std::optional<NodeIdentity> decode_node_identity(BytesView bytes);

// A node's request to become a member of the cluster.
struct JoinRequest {
  NodeIdentity identity;
  std::string raft_address;
  bool wants_vote = true;
  std::string cluster_id;   // of its present or former cluster; empty: none yet
  bool asks_again = false;  // as it was told: this is no new request
};
Bytes encode(const JoinRequest& request);
std::optional<JoinRequest> decode_join_request(BytesView bytes);

// How a member describes itself to others.
struct NodeMeta {
  std::string api_url;  // "http://host:port", as clients reach it
  std::string version;
  raft::Index commit;
  std::uint32_t level = command::kLevelMax;  // the highest cluster level that it supports
  bool has_backup = false;                   // it has the backup that the cluster awaits
  bool is_suspect = false;                   // see replica::Damage
};
Bytes encode(const NodeMeta& meta);
std::optional<NodeMeta> decode_node_meta(BytesView bytes);

// A snapshot that is held for one member.
struct SnapshotOffer {
  std::uint64_t id = 0;
  snapshot::SnapshotRecord record;
  std::uint64_t main_bytes = 0;
  bool wants_packing = false;  // the sender prefers to send packed parts
};
Bytes encode(const SnapshotOffer& offer);
std::optional<SnapshotOffer> decode_snapshot_offer(BytesView bytes);

enum class SnapshotFile : std::uint64_t {
  kMain = 0,
  kOutcomes = 1,
  kIncoming = 2,  // what has arrived of a database that is being loaded
};
// The maximum content of a part.
inline constexpr std::size_t kPartBytes = 4 << 20;
// A part is its content, followed by the XXH3-64 of that, little-endian. With "packed=1" in the
// query, pack() compresses both (packed_part.h), whatever the sender prefers.
Bytes encode_part(Bytes content);
// Nullopt if the checksum is not that of the content.
std::optional<Bytes> decode_part(Bytes part);

// The results of a batch of queued requests. In the encoding, fields 3 and 4 belong to the result
// before them: how its key was used, if it was not executed, and how long its statements took, if
// that was requested. So do field 6, its own index, and field 5, which names each statement whose
// error only this node had. Release 0.8.0 sends that only with "local_errors=1" in the query.
struct BatchResults {
  raft::Index index;
  std::vector<command::RequestResult> results;
};
Bytes encode(const BatchResults& results);
std::optional<BatchResults> decode_batch_results(BytesView bytes);

// A failure between nodes is an HTTP status, with the code in this header and the text as body.
inline constexpr std::string_view kCodeHeader = "Rqlite-Code";
net::Response failure(const Status& why);
// The same for a request to the leader, but with status 503 even if the request is invalid.
net::Response failure_as_leader(const Status& why);
// Precondition: the answer's status is not 200.
Status failure_of(int status, const net::HeaderFields& headers, BytesView body);
// The same for a response from the leader's address. If a node of another cluster, or of none,
// refuses there, that is kNotLeader, so that the caller retries. A response without a code may come
// from a proxy, or from a node that stops; the outcome is unknown: kUnknown.
Status failure_of_leader(int status, const net::HeaderFields& headers, BytesView body);
// The text of a response for the log: on one line, without a line end.
std::string message_in(BytesView body);

std::string to_text(raft::RaftId id);
std::optional<raft::RaftId> raft_id_of(std::string_view text);
// The value of a header, if there is exactly one.
std::optional<std::string_view> header_of(const net::Request& request, std::string_view name);

// Compresses data for other nodes, with zstd at its lowest level to keep up with networks.
Bytes pack(BytesView bytes);
// Nullopt if `packed` is not from pack(), or holds more than `bytes_max` bytes.
std::optional<Bytes> unpack(BytesView packed, std::size_t bytes_max);

}  // namespace rqlite::peer
