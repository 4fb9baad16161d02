#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "storage/execution/scrub_reader.h"
#include "storage/raft/types.h"

namespace rqlite::scrub {

// The result of comparing the members' digests of the same part of the database.
struct ScrubVerdict {
  // The members that differ from a majority, and in which tables. The majority of each table
  // decides about it, so two members may differ in different tables.
  std::map<raft::RaftId, std::set<std::string>> damaged;
  // Tables in which members differ, without a majority for either version.
  std::set<std::string> disputed;
  // By table: the damage that SQLite itself finds, as most members have it.
  std::map<std::string, std::string> findings;
  // Where the next part begins; empty: there is none. After a difference, members may have read
  // different rows of the last tables: then the next part begins with these.
  Bytes next;
};

// Precondition: there is at least one digest. Without a majority, `findings` are those of `own`.
// Data that SQLite finds damaged is never right while a member has it without damage.
ScrubVerdict compare(const std::map<raft::RaftId, execution::ContentDigest>& digests,
                     raft::RaftId own);

// The leader's requests to members in a scrub, on the inter-node port. Encoded as in
// peer_protocol.h.

// GET: the member's ContentDigest, once it has read the step at "index".
inline constexpr std::string_view kDigestPath = "/peer/2/digest";
// POST the names of tables in which the member differs from the others: it replaces its database.
inline constexpr std::string_view kDamagePath = "/peer/2/damage";

// A suspect member's request to the leader. POST: compares the sender's database with the leader's,
// in steps behind the index "since". The answer is one of the two words.
inline constexpr std::string_view kComparePath = "/peer/2/compare";
inline constexpr std::string_view kEqualAnswer = "equal";
inline constexpr std::string_view kDifferentAnswer = "different";

Bytes encode(const execution::ContentDigest& digest);
std::optional<execution::ContentDigest> decode_content_digest(BytesView bytes);

Bytes encode_tables(const std::vector<std::string>& tables);
std::optional<std::vector<std::string>> decode_tables(BytesView bytes);

}  // namespace rqlite::scrub
