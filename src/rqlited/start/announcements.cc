#include "rqlited/start/announcements.h"

#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <cstring>

#include "common/base/log.h"
#include "services/queue/spaced_numbers.h"
#include "services/queue/write_queue.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::rqlited {

namespace {

// Warn the operator if fewer reads than this can run at the same time.
constexpr std::size_t kUsualReaders = 256;

}  // namespace

std::uint64_t raise_open_files_limit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return 1024;
  const rlim_t before = limit.rlim_cur;
  limit.rlim_cur = limit.rlim_max;
  return setrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : before;
}

OpenFiles share_open_files(std::uint64_t limit, std::size_t readers) {
  // In sixteenths: six for clients, three for other nodes, at most one for the leader, and four for
  // reads, which leaves two for everything else.
  const std::uint64_t part = limit / 16;
  const std::uint64_t peers = 3 * part;
  const std::uint64_t of_each = peers / kOtherNodes;
  return {std::max<std::size_t>(1, 6 * part), std::max<std::size_t>(1, peers),
          std::max<std::size_t>(kSharesOfLeader,
                                of_each - std::min<std::uint64_t>(of_each, kOtherConnections)),
          std::clamp<std::size_t>(4 * part / 3, 1, std::max<std::size_t>(1, readers))};
}

void say_if_few(const OpenFiles& shares, std::size_t readers) {
  if (shares.readers >= std::min(readers, kUsualReaders)) return;
  log("rqlited",
      "the limit on open files allows only {} clients and {} reads at the same time; raise it "
      "(ulimit -n, LimitNOFILE)",
      shares.clients, shares.readers);
}

void say_what_is_there(const std::string& directory, bool is_new) {
  if (is_new) {
    log("rqlited", "no preexisting node state detected in {}, node may be bootstrapping",
        directory);
  } else {
    log("rqlited", "preexisting node state detected in {}", directory);
  }
}

void say_what_is_kept(const std::string& folder) {
  if (folder.empty()) return;
  log("store",
      "the data of this node's former cluster is still in {}: delete it if you do not need it",
      folder);
}

void say_ready(const Options& options, bool is_encrypted, replica::ClusterMember& self) {
  std::string host;
  std::string port;
  split_address(options.http_adv_addr, host, port);
  const std::string& address = options.http_adv_addr;
  log("rqlited", "node HTTP API available at {}://{}", is_encrypted ? "https" : "http", address);
  log("rqlited", "connect using the command-line tool via 'rqlite {}-H {} -p {}'",
      is_encrypted ? "-s https " : "", host, port);
  log("rqlited", "visit the rqlite console for this node at {}://{}/console/",
      is_encrypted ? "https" : "http", address);
  const std::string known_as = self.node_id();
  if (options.join_text.empty() && known_as != options.node_id && self.membership().voters() > 1) {
    log("rqlited",
        "the cluster still knows this node as {}: start it with -join to rename it to {}", known_as,
        options.node_id);
  }
}

void say_role(const Options& options, bool votes) {
  log("rqlited", "this node is a {}{}", votes ? "voter" : "non-voter",
      votes == options.raft_non_voter
          ? ": -raft-non-voter counts only for a new member. See /promote and /demote"
          : " again");
}

void say_what_is_left(const queue::WriteQueue::Left& left) {
  const auto& [in_doubt, not_stored, spooled, unkept_failures] = left;
  if (spooled.count() > 0) {
    log("rqlited",
        "{} queued requests stay in the spool, numbers {} to {}: the next start delivers them",
        spooled.count(), queue::spaced(spooled.first), queue::spaced(spooled.last));
  }
  if (in_doubt.count() > 0) {
    log("rqlited",
        "the outcome of {} queued requests is unknown, numbers {} to {}: ask for them by number "
        "once there is a leader again",
        in_doubt.count(), queue::spaced(in_doubt.first), queue::spaced(in_doubt.last));
  }
  if (not_stored.count() > 0) {
    log("rqlited", "{} queued requests could not be stored, numbers {} to {}", not_stored.count(),
        queue::spaced(not_stored.first), queue::spaced(not_stored.last));
  }
  if (unkept_failures > 0) {
    log("rqlited", "the dead letters of {} failed requests could not be written", unkept_failures);
  }
}

bool notify_service_manager(const std::string& socket, std::string_view state) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  const bool is_address = socket.starts_with('/') || socket.starts_with('@');
  if (!is_address || socket.size() >= sizeof address.sun_path) return false;
  std::memcpy(address.sun_path, socket.data(), socket.size());
  // An abstract socket has no file: its name begins with a zero byte, and its length counts.
  if (socket.front() == '@') address.sun_path[0] = '\0';
  const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + socket.size() +
                                             (socket.front() == '/' ? 1 : 0));
  const int descriptor = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (descriptor < 0) return false;
  const ssize_t sent = ::sendto(descriptor, state.data(), state.size(), MSG_NOSIGNAL,
                                reinterpret_cast<const sockaddr*>(&address), length);
  ::close(descriptor);
  return sent == static_cast<ssize_t>(state.size());
}

bool notify_service_manager(std::string_view state) {
  const char* const socket = std::getenv("NOTIFY_SOCKET");
  return notify_service_manager(socket == nullptr ? "" : socket, state);
}

}  // namespace rqlite::rqlited
