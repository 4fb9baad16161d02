#include "rqlited/start/clustering.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "cluster/discovery/config.h"
#include "cluster/membership/joiner.h"
#include "cluster/peer/identities.h"
#include "cluster/peer/peer_protocol.h"
#include "cluster/port/cluster.h"
#include "common/base/advice.h"
#include "common/base/file_system.h"
#include "common/base/log.h"
#include "common/base/pause.h"
#include "common/base/random.h"
#include "common/json/mistakes.h"
#include "common/net/client.h"
#include "common/net/tls_context.h"
#include "rqlited/flags/node_options.h"
#include "storage/replica/store.h"

namespace rqlite::rqlited {

Result<std::unique_ptr<Discovery>> Discovery::open(const Options& options, raft::RaftId id,
                                                   bool may_found,
                                                   discovery::KvDiscovery::Node node,
                                                   const Clock& clock) {
  const discovery::DiscoMode mode = *options.disco();
  const rqlite::Environment environment = process_environment();
  Result<Bytes> config =
      discovery::read_disco_config(options.disco_config, posix_file_system(), environment);
  if (!config.ok()) return config.error().with_context("cannot read the discovery configuration");
  const auto unusable = [&](const Status& why) {
    const std::string more =
        discovery::no_such_file(options.disco_config, posix_file_system(), environment);
    if (!more.empty()) return Status(why.code(), why.text() + "; " + more);
    return options.disco_config.contains('{') ? why : mistakes_in(options.disco_config, why);
  };
  std::unique_ptr<Discovery> made(new Discovery());
  log("rqlited", "discovery mode: {}", options.disco_mode);
  if (!discovery::has_key(mode)) {
    Result<std::unique_ptr<discovery::SystemLookup>> lookup =
        discovery::SystemLookup::open(mode, *config, options.raft_port(), environment, clock);
    if (!lookup.ok()) return unusable(lookup.error());
    made->lookup_ = std::move(*lookup);
    return made;
  }
  discovery::KvDiscovery::Options store;
  store.mode = mode;
  store.key = options.disco_key;
  store.config = std::move(*config);
  store.self = {options.node_id,
                (options.http_cert.empty() ? "http://" : "https://") + options.http_adv_addr,
                options.raft_adv_addr, peer::to_text(id), may_found && !options.raft_non_voter};
  Result<std::unique_ptr<discovery::KvDiscovery>> opened = discovery::KvDiscovery::open(
      std::move(store), std::move(node), environment, posix_file_system(), clock);
  if (!opened.ok()) return unusable(opened.error());
  made->store_ = std::move(*opened);
  return made;
}

namespace {

using namespace std::chrono_literals;
using Joined = membership::Joiner::Result::Kind;

// For probing an address where any server may listen.
constexpr auto kProbeTimeout = 2s;

// Keeps a node that does not answer from delaying the others for long.
constexpr Options::Duration kBootPatience = 2s;

constexpr auto kWatchEvery = 20ms;
// For messages that are already in flight.
constexpr auto kNewsEvery = 2ms;
constexpr auto kFoundedAfter = 10s;

}  // namespace

Status check_may_join(const Options& options, replica::Store& store) {
  if (options.join_text.empty() || options.bootstrap_expect > 0 || store.member().waits())
    return {};
  // The log may hold membership changes that are not applied yet.
  const Awaited<raft::Members> members;
  store.consensus().members(members.taker());
  const raft::Members now = members.get();
  if (now.voters != std::vector{store.member().raft_id()} || !now.learners.empty()) return {};
  return {Code::kInvalid,
          "node is the only node in a single-node cluster, joining other clusters not supported"};
}

Status Clustering::run() {
  const std::stop_callback end_waits(deps_.stop, [this] {
    pause_.stop();
    if (deps_.discovery != nullptr) deps_.discovery->stop();
  });
  Status status = run_now();
  // Such a member accepts writes during an outage, however long that is.
  while (status.code() == Code::kUnavailable && deps_.options.queue_noleader && !was_removed_ &&
         own_entry() && !deps_.store.member().is_joining() &&
         pause_.sleep(deps_.options.join_interval)) {
    status = run_now();
  }
  // Clients were told that this node is ready, so it stops normally even if it was still waiting.
  if (!status.ok() && !was_removed_ && deps_.stop_is_wanted() && deps_.store.member().is_ready())
    return {};
  return status;
}

Status Clustering::run_now() {
  const Options& options = deps_.options;
  Result<net::HeaderFields> login = join_login(options);
  if (login.ok()) {
    login_ = std::move(*login);
  } else if (deps_.store.member().waits()) {
    return login.error();
  } else {
    // A node that is already a member may not need to log in.
    warn("rqlited", "{}", login.error().text());
  }
  has_login_ = !login_.empty();
  login_.emplace_back(peer::kDatabaseHeader, options.database);
  if (deps_.discovery != nullptr && deps_.discovery->store() != nullptr) {
    return register_with_store();
  }
  if (deps_.discovery != nullptr) {
    return boot([this] { return deps_.discovery->lookup()->find(); });
  }
  if (!options.join_text.empty()) {
    RETURN_IF_ERROR(check_join_addresses());
    if (options.bootstrap_expect == 0) return join();
    return boot([this]() -> Result<std::vector<std::string>> { return deps_.options.join(); });
  }
  if (!deps_.store.member().waits()) return {};
  if (deps_.begins_with_backup) return found_alone();
  if (!deps_.peers.empty()) {
    return boot([this]() -> Result<std::vector<std::string>> { return deps_.peers; });
  }
  if (options.raft_non_voter) {
    return {Code::kInvalid,
            "cannot create a new non-voting node without joining it to an existing cluster"};
  }
  return {Code::kInvalid,
          "this node waits to join a cluster, and is not told where that is: see -join"};
}

Status Clustering::check_join_addresses() {
  const Options& options = deps_.options;
  std::vector<std::string> unknown = options.join();
  const auto check = [&](net::Client& client) {
    return membership::check_join_addresses(client, unknown, kProbeTimeout, deps_.stop_is_wanted);
  };
  const auto check_by_tls = [&]() -> Status {
    // A probe accepts any server certificate.
    net::TlsDialer::Options dialing;
    dialing.certificate_file = options.node_cert;
    dialing.key_file = options.node_key;
    dialing.verify_server = false;
    const Result<std::unique_ptr<net::TlsDialer>> dialer =
        net::TlsDialer::open(std::move(dialing), posix_file_system(), deps_.clock);
    if (!dialer.ok()) return dialer.error();
    net::Client client({.connect_timeout = kProbeTimeout, .tls = dialer->get()});
    return check(client);
  };
  // Most addresses belong to nodes of this cluster, so try its own protocol first.
  if (options.node_cert.empty()) {
    RETURN_IF_ERROR(check(deps_.cluster.client()));
    return unknown.empty() ? Status() : check_by_tls();
  }
  RETURN_IF_ERROR(check_by_tls());
  if (unknown.empty()) return {};
  net::Client client({.connect_timeout = kProbeTimeout});
  return check(client);
}

membership::Joiner Clustering::joiner(membership::Joiner::Options joining) {
  const Options& options = deps_.options;
  joining.attempts = static_cast<int>(options.join_attempts);
  joining.interval = options.join_interval;
  joining.login = login_;
  joining.is_named = has_login_;
  joining.member_headers = [this] { return deps_.cluster.headers(); };
  joining.stop_is_wanted = deps_.stop_is_wanted;
  joining.heard_of = [this](const std::string& id, bool lets_in) {
    deps_.cluster.expect_cluster(id, lets_in);
  };
  // An older leader would add a new node, which then refuses its messages.
  joining.check_node = [this](const std::string& address) {
    if (!deps_.store.member().waits()) return Status();
    return peer::check_releases_at(deps_.cluster.client(), {address}, deps_.stop_is_wanted);
  };
  return membership::Joiner(deps_.cluster.client(), pause_, std::move(joining), [this] {
    return peer::JoinRequest{deps_.cluster.identity(), deps_.options.raft_adv_addr,
                             !deps_.options.raft_non_voter, deps_.store.member().cluster_id()};
  });
}

void Clustering::note(Joined outcome) {
  if (outcome == Joined::kRemoved) was_removed_ = true;
  if (outcome != Joined::kJoined) return;
  // The leader knows of the join first. Wait until this node's own membership shows it, too.
  await_news([this] {
    const auto self = own_entry();
    return self && (self->votes || !self->member.wants_vote);
  });
  deps_.store.view().joined();
}

void Clustering::await_news(const std::function<bool()>& has_come) {
  const TimePoint until = later(deps_.clock.now(), 2 * election_timeout(deps_.options));
  while (!has_come() && deps_.clock.now() < until && pause_.sleep(kNewsEvery)) continue;
}

// Members that dial an outdated address would not reach this node.
std::optional<replica::Membership::Entry> Clustering::own_entry() {
  const replica::Membership membership = deps_.store.member().membership();
  const replica::Membership::Entry* self = membership.find(deps_.store.member().raft_id());
  if (self == nullptr || self->member.node_id != deps_.options.node_id ||
      self->member.raft_address != deps_.options.raft_adv_addr) {
    return std::nullopt;
  }
  return *self;
}

bool Clustering::takes_part() {
  return own_entry() && !deps_.store.member().is_joining() && deps_.store.member().has_leader();
}

// The log may hold this member's current entry, but not applied yet, and the node may not have
// heard from a leader yet. Returns false after a stop, so that join() reports that it was
// interrupted.
bool Clustering::takes_part_after_all() {
  const raft::Index known = deps_.store.report().raft.commit;
  while (deps_.store.database().applied_index() < known && pause_.sleep(kWatchEvery)) continue;
  await_news([this] { return deps_.store.member().has_leader(); });
  return !deps_.stop_is_wanted() && takes_part();
}

Status Clustering::join() {
  const bool is_new = deps_.store.member().is_joining();
  membership::Joiner::Options joining;
  joining.takes_part = [this] { return takes_part(); };
  const membership::Joiner::Result result = joiner(std::move(joining)).join(deps_.options.join());
  // This node may become a member before the response arrives. It then stops like any member.
  if (is_new && !deps_.store.member().is_joining()) return {};
  note(result.outcome);
  if (result.outcome == Joined::kJoined) return {};
  if (!is_new && !was_removed_ && takes_part_after_all()) return {};
  return Status(Code::kUnavailable, result.text).with_context("failed to join cluster");
}

Status Clustering::boot(std::function<Result<std::vector<std::string>>()> find_addresses) {
  const Options& options = deps_.options;
  membership::BootLoop::Options booting;
  booting.timeout = options.bootstrap_expect_timeout;
  booting.wants_vote = !options.raft_non_voter;
  membership::Joiner::Options joining;
  joining.patience = std::min(kBootPatience, options.cluster_connect_timeout);
  membership::Joiner joins = joiner(std::move(joining));
  membership::BootLoop::Dependencies means{
      [this] { return deps_.store.member().has_leader() && !deps_.store.member().is_joining(); },
      std::move(find_addresses),
      [this, &joins](const std::vector<std::string>& addresses) {
        membership::Joiner::Result result = joins.join_once(addresses);
        note(result.outcome);
        return result;
      },
      nullptr,
      pause_,
      deps_.clock};
  if (options.bootstrap_expect > 0 || !deps_.peers.empty()) {
    means.found = [this](const std::vector<std::string>& addresses) {
      if (!deps_.store.member().waits()) return;
      (void)deps_.cluster.founder().round(addresses, {login_, deps_.stop_is_wanted});
    };
  }
  return membership::BootLoop(booting, std::move(means), Random(random_from_system())).run();
}

Status Clustering::register_with_store() {
  discovery::KvDiscovery& store = *deps_.discovery->store();
  if (!deps_.store.member().waits()) {
    log("rqlited",
        "preexisting node configuration detected, not registering with discovery service");
    store.start_reporting();
    return {};
  }
  store.start_reporting();
  const Status registered = store.register_node();
  // A node that has become a member stops like any member.
  if (!registered.ok() && !deps_.store.member().waits() && !was_removed_) return {};
  return registered;
}

Status Clustering::join_through(const std::string& address) {
  const membership::Joiner::Result result = joiner({}).join({address});
  note(result.outcome);
  if (result.outcome == Joined::kJoined) return {};
  return {result.outcome == Joined::kRemoved ? Code::kInvalid : Code::kUnavailable, result.text};
}

Status Clustering::found_alone() {
  if (deps_.cluster.founder().is_bound()) {
    return {
        Code::kInvalid,
        "this node has promised to bootstrap a cluster with others: empty its data directory. " +
            std::string(kKeepQueueAdvice)};
  }
  log("rqlited", "bootstrapping single new node");
  const Options& options = deps_.options;
  deps_.store.member().found(
      deps_.new_cluster_id,
      {{deps_.store.member().raft_id(), snapshot::Member{options.node_id, options.raft_adv_addr}}},
      true, !options.auto_restore.empty(), options.held(command::kLevelMax));
  const TimePoint deadline = later(deps_.clock.now(), kFoundedAfter);
  while (deps_.store.member().waits()) {
    if (deps_.clock.now() >= deadline) {
      return {Code::kFailed, "the cluster could not be bootstrapped: see the log"};
    }
    if (!pause_.sleep(kWatchEvery)) return {Code::kUnavailable, "discovery canceled"};
  }
  return {};
}

}  // namespace rqlite::rqlited
