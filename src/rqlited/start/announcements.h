#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "rqlited/flags/options.h"
#include "services/queue/write_queue.h"

namespace rqlite::replica {
class ClusterMember;
}  // namespace rqlite::replica

namespace rqlite::rqlited {

// Raises this process's limit on open files to its hard limit, and returns the limit in force. The
// usual limit, 1024, exists for programs that use select().
std::uint64_t raise_open_files_limit();

// How the files that the process may open are divided. The log and the snapshots come first: a node
// that cannot create its next log file stops, whereas a client or a read can wait.
struct OpenFiles {
  std::size_t clients;  // client connections, one file each
  std::size_t peers;    // connections from other nodes, one file each
  std::size_t leader;   // connections to the leader for clients' requests, one file each
  std::size_t readers;  // database readers, three files each
};

// Writes, reads and requests with large responses each get an equal share of the connections to the
// leader.
inline constexpr std::size_t kSharesOfLeader = 3;

// A leader has room for everything that this many other nodes may send it, if it may open as many
// files as they may. Each node keeps some connections for other purposes than clients' requests.
inline constexpr std::size_t kOtherNodes = 4;
inline constexpr std::size_t kOtherConnections = 8;

// `readers`: how many readers to allow if there are enough files.
OpenFiles share_open_files(std::uint64_t limit, std::size_t readers);

// Log messages for the operator while the node starts and stops.

// Warns if the file limit allows fewer reads at the same time than usual and than `readers`.
void say_if_few(const OpenFiles& shares, std::size_t readers);
// Whether the data directory has been used before.
void say_what_is_there(const std::string& directory, bool is_new);
// `folder`: holds data from before this node was removed from its cluster. Empty: there is none.
void say_what_is_kept(const std::string& folder);
// Where clients can reach the node.
void say_ready(const Options& options, bool is_encrypted, replica::ClusterMember& self);
// The role of this member begins or ceases to contradict -raft-non-voter.
void say_role(const Options& options, bool votes);
// What is left in the queue after a stop.
void say_what_is_left(const queue::WriteQueue::Left& left);

// Sends the state of the service, such as "READY=1", to the service manager, as described
// in sd_notify(3). `socket` is the value of NOTIFY_SOCKET; if it is empty, there is no one to tell.
// Returns whether the message was sent.
bool notify_service_manager(const std::string& socket, std::string_view state);

// The same, with this process's NOTIFY_SOCKET.
bool notify_service_manager(std::string_view state);

}  // namespace rqlite::rqlited
