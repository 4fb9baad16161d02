#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/bootstrap/founding_vote.h"
#include "cluster/peer/peer_protocol.h"
#include "common/base/bytes.h"

namespace rqlite::bootstrap {

// Messages between nodes that have no cluster yet: POST on the inter-node port, with the login of a
// node that may join. Encoded as in peer_protocol.h.
inline constexpr std::string_view kFoundingPath = "/peer/2/founding";  // FoundingRequest
// Of a response: FounderView::level_max. Release 0.8.0 would refuse it as a field of the view.
inline constexpr std::string_view kLevelHeader = "X-Rqlite-Level";

// How a node describes itself to nodes that look for founders.
struct FounderView {
  peer::NodeIdentity identity;
  std::string raft_address;
  bool wants_vote = true;
  std::uint64_t expect = 0;            // how many nodes found a cluster with it; 0: none
  std::string cluster_id;              // of its cluster; empty: it has none
  Ballot promised;                     // by its vote
  std::optional<Attempt> attempt;      // that it is bound to, while it has no cluster
  std::vector<std::string> addresses;  // of nodes that it knows or expects
  // It wants the new cluster to begin with a backup.
  bool awaits_backup = false;
  std::uint32_t level_max = command::kFirstLevel;  // at which it can bootstrap; not encoded
};

struct FoundingRequest {
  enum class Kind : std::uint8_t {
    kView = 1,     // answered with a FounderView
    kPrepare = 2,  // the others: with a FoundingVote::Answer
    kAccept = 3,
    kLearn = 4,
  } kind = Kind::kView;
  // The fields below are for the last three.
  raft::RaftId to;  // another node may have its address by now, and must not answer
  Attempt attempt;  // only its id counts for the last two
  Ballot ballot;
  Verdict verdict = Verdict::kDrop;
};

Bytes encode(const FounderView& view);
std::optional<FounderView> decode_founder_view(BytesView bytes);
Bytes encode(const FoundingRequest& request);
std::optional<FoundingRequest> decode_founding_request(BytesView bytes);
Bytes encode(const FoundingVote::Answer& answer);
std::optional<FoundingVote::Answer> decode_vote_answer(BytesView bytes);
Bytes encode_vote_state(const FoundingVote::State& state);
std::optional<FoundingVote::State> decode_vote_state(BytesView bytes);

}  // namespace rqlite::bootstrap
