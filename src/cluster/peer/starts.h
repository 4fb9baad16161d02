#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/file_system.h"
#include "common/base/mutex.h"
#include "common/base/result.h"
#include "common/base/status.h"
#include "storage/raft/types.h"

namespace rqlite::peer {

// The Starts::own() of a stream's sender. Members of the first releases with protocol 2 send none.
inline constexpr std::string_view kStartsHeader = "Rqlite-Starts";

// The starts of the node that uses a data directory. A copy of the directory, or an older one, has
// the same Raft id, and another sequence of starts.
struct StartHistory {
  struct Start {
    std::uint32_t id = 0;  // random
    raft::Index log_end;   // the last entry of the log at that time

    friend bool operator==(const Start&, const Start&) = default;
  };
  // How many of the latest are kept. A copy that is started more often without meeting a member is
  // not recognized.
  static constexpr std::size_t kLatestMax = 64;

  std::uint64_t count = 0;    // of all starts
  std::vector<Start> latest;  // in their order

  void add(Start start);

  friend bool operator==(const StartHistory&, const StartHistory&) = default;
};

// As "count:id-end,id-end…", in hexadecimal.
std::string to_text(const StartHistory& history);
std::optional<StartHistory> start_history_of(std::string_view text);

// The last start of a member that another one has seen.
struct SeenStart {
  std::uint64_t count = 0;
  std::uint32_t id = 0;

  friend bool operator==(const SeenStart&, const SeenStart&) = default;
};

// What a read-only member knows of the only voter: since it has been the only one, it has had every
// entry that is committed.
struct OnlyVoter {
  raft::Index since;      // the entry that made it the only one, or a later one
  raft::Index committed;  // the last such entry that is known
};

// Whether a node with these starts can be the one whose start was seen. If not, it was started with
// a copy of the other one's data, or with older data.
bool has_gone_on(const StartHistory& history, const SeenStart& seen, const OnlyVoter& voter);

// This node's starts, and the last start that it has seen of each other member, in a file. With
// them, read-only members recognize an only voter that was started with a copy of its data
// directory, or with an older one. Its terms and indexes do not show that: both voters elect
// themselves in the same terms.
//
// The file has one line for the cluster's id, one for this node's starts, and one for each member:
// its Raft id, count and id, in hexadecimal.
//
// Thread-safe. begin() and save() wait for the disk; the others do not, and do not wait for them.
class Starts {
 public:
  // Reads the file at `path`, and adds a start, durably. Forgets everything if the file is of
  // another cluster: the node was recovered, perhaps with an older directory. `files` must outlive
  // this object. On failure, the node goes on without a record of this start.
  Status begin(FileSystem& files, std::string path, const std::string& cluster_id,
               StartHistory::Start start) EXCLUDES(mutex_);
  // Whether begin() has returned: a node connects to members only then.
  [[nodiscard]] bool has_begun() const { return has_begun_; }
  // This node's starts, for other members; empty if none is on disk.
  [[nodiscard]] std::string own() EXCLUDES(mutex_);

  // Notes the starts of a member that connects; `text` is its own(). If `voter` is set, the member
  // is refused unless it has gone on from the last start that was seen; the error is for people.
  // Several voters recognize old data by themselves (raft/rollback.h).
  Status meet(raft::RaftId member, std::string_view text, const std::optional<OnlyVoter>& voter)
      EXCLUDES(mutex_);
  // Whether all that meet() has noted is durable. Until then, this node must not take the member's
  // entries: after a crash, they would look like entries that the member has lost.
  [[nodiscard]] bool is_saved() EXCLUDES(mutex_);
  // Makes durable what meet() has noted. `cluster_id`: as for begin(), when it may not have been
  // known yet. After begin().
  Status save(const std::string& cluster_id) EXCLUDES(file_mutex_, mutex_);

 private:
  [[nodiscard]] Bytes encode() const REQUIRES(mutex_);
  void decode(BytesView text) REQUIRES(mutex_);

  // Constant after begin().
  FileSystem* files_ = nullptr;
  std::string path_;
  std::atomic<bool> has_begun_{false};

  Mutex file_mutex_;  // held while save() writes; taken before mutex_
  Mutex mutex_;
  std::string cluster_id_ GUARDED_BY(mutex_);
  StartHistory own_ GUARDED_BY(mutex_);
  std::map<raft::RaftId, SeenStart> seen_ GUARDED_BY(mutex_);
  std::uint64_t changes_ GUARDED_BY(mutex_) = 0;  // since begin()
  std::uint64_t saved_changes_ GUARDED_BY(mutex_) = 0;
};

}  // namespace rqlite::peer
