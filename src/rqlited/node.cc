#include "rqlited/node.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <ctime>
#include <memory>
#include <utility>

#include "api/http/admin/status.h"
#include "api/monitoring/subsystems.h"
#include "cluster/peer/peer_protocol.h"
#include "cluster/port/cluster.h"
#include "common/base/log.h"
#include "common/base/memory_limit.h"
#include "common/base/random.h"
#include "common/json/json_tree.h"
#include "rqlited/erased_places.h"
#include "rqlited/flags/node_options.h"
#include "rqlited/process_status.h"
#include "rqlited/start/announcements.h"
#include "rqlited/start/auth_mark.h"
#include "rqlited/start/start_checks.h"
#include "rqlited/start/stop_watch.h"
#include "rqlited/start/suspect_database.h"
#include "rqlited/version.h"
#include "services/queue/spaced_numbers.h"
#include "services/queue/write_queue.h"
#include "storage/command/release.h"
#include "storage/replica/members/identity.h"
#include "storage/replica/recovery/peers_recovery.h"
#include "storage/replica/store.h"
#include "storage/replica/store_options.h"
#include "storage/sqlite/files/entry_vfs.h"
#include "storage/sqlite/files/extension_folder.h"
#include "storage/sqlite/maintenance.h"

namespace rqlite::rqlited {
namespace {

std::string describe_tls(const net::TlsContext::Options& options) {
  std::string text = "cert " + options.certificate_file + ", key " + options.key_file;
  if (!options.ca_file.empty()) text += ", CA cert " + options.ca_file;
  text += options.verify_client ? ", mutual TLS enabled" : ", mutual TLS disabled";
  if (!options.common_name.empty()) text += ", required client CN \"" + options.common_name + "\"";
  return text;
}

using namespace std::chrono_literals;
using Phase = Teardown::Phase;

// How long a stop waits for the last snapshot.
constexpr auto kLastSnapshotTimeout = 10s;

// What a request of another node asks for, if it is a new request to join and this node decides it.
std::string describe_join(const net::Request& request, replica::Store& store) {
  if (request.path != peer::kJoinPath || !store.member().is_leader()) return "";
  const std::optional<peer::JoinRequest> wish = peer::decode_join_request(request.body);
  if (!wish || wish->asks_again) return "";
  return fmt::format(R"(at {} asks to add node "{}" at {})", request.client, wish->identity.node_id,
                     wish->raft_address);
}

// Raises the limit on open files, and divides it among their uses.
OpenFiles plan_open_files(const Options& options) {
  const std::size_t readers = options.read_connections_max == 0
                                  ? SIZE_MAX
                                  : static_cast<std::size_t>(options.read_connections_max);
  const OpenFiles shares = share_open_files(raise_open_files_limit(), readers);
  say_if_few(shares, readers);
  return shares;
}

}  // namespace

Status Node::start(const std::function<bool()>& stop_is_wanted) {
  const auto must_end = [&] { return stop_is_wanted() || other_release(); };
  const StopWatch watch(must_end, [this] { start_stop_.request_stop(); });
  for (const Step& step : steps_of_start(must_end)) RETURN_IF_ERROR(step());
  return {};
}

std::vector<Node::Step> Node::steps_of_start(const std::function<bool()>& stop_is_wanted) {
  // Scripts know these from rqlite.
  static constexpr const char* kStore = "failed to open store";
  static constexpr const char* kCluster = "clustering failure";
  const auto cannot_fail = [](auto step) -> Step {
    return [step] {
      step();
      return Status();
    };
  };
  return {
      check_sqlite,
      cannot_fail([this] { shares_ = plan_open_files(options_); }),
      [this] {
        return profiles_.create(posix_file_system(), {options_.cpu_profile, options_.mem_profile,
                                                      options_.trace_profile});
      },
      [this] { return jobs_.open(); },
      [this] { return check_auth_is_kept(options_, posix_file_system()); },
      [this] { return take_directory(); },
      [this] { return read_peers().with_context(kStore); },
      [this] { return open_api(); },
      [this] { return restore_.prepare_backups(); },
      [this] { return open_cluster(); },
      [this] { return changes_.open(options_, clock_); },
      cannot_fail([this] { see_what_is_there(); }),
      [this] { return prepare_restore(); },
      [this] { return open_discovery().with_context(kCluster); },
      [this] { return serve_http().with_context("failed to start HTTP server"); },
      [=, this] { return look_for_old_cluster(stop_is_wanted).with_context(kCluster); },
      [this] { return !has_cluster_ && founds() ? restore_.download(new_cluster_id_) : Status(); },
      [=, this] { return check_data_with_peers(stop_is_wanted); },
      [this] { return open_store().with_context(kStore); },
      [this] { return check_may_join(options_, *store_).with_context(kCluster); },
      cannot_fail([this] { jobs_.check(store_->database()); }),
      [this] { return open_to_all().with_context(kStore); },
      cannot_fail([this] { export_metrics(); }),
      cannot_fail([this] { sample_metrics(); }),
      [=, this] { return get_into_cluster(stop_is_wanted).with_context(kCluster); },
      [this] {
        return clear_suspicion(*cluster_, services_->scrubber, clock_, start_stop_.get_token());
      },
      cannot_fail([this] { finish_start(); }),
  };
}

Status Node::needs_earlier_release(const std::string& why) {
  log("rqlited", "{}", why);
  other_release_ = OtherRelease::kEarlier;
  return {Code::kSuperseded, why};
}

Status Node::prepare_restore() {
  const bool may_restore = !has_cluster_ && (may_found() || founders() > 0);
  RETURN_IF_ERROR(restore_.prepare_restore(cluster_->options().raft_id, may_restore));
  // Now, because the earlier program cannot open a cluster that this one has bootstrapped.
  if (command::kLevelMin == command::kFirstLevel || has_later_release() ||
      !restore_.has_archive_of_other_sqlite()) {
    return {};
  }
  return needs_earlier_release("the archived writes ran with another SQLite");
}

void Node::sample_metrics() {
  samples_.emplace(api_->node(), posix_file_system(), paths_.directory);
  // After the last snapshot, which has more need of the free space.
  teardown_.add(Phase::kThreads, [this] { samples_->save(); });
}

void Node::export_metrics() {
  exported_.start([this] { return http::counters_and_gauges(api_->node()); });
  teardown_.add(Phase::kServices, [this] { exported_.stop(); });
}

void Node::finish_start() {
  restore_.start();
  forget_put_away();
  teardown_.add(Phase::kServices, [this] { restore_.stop(); });
  say_ready(options_, tls_ != nullptr, store_->member());
  jobs_.start(*store_, services_->requests);
  teardown_.add(Phase::kServices, [this] { jobs_.stop(); });
  has_started_ = true;
}

Status Node::read_peers() {
  Result<PeersFile> peers = read_peers_file(posix_file_system(), paths_);
  if (!peers.ok()) return peers.error();
  peers_ = std::move(*peers);
  return {};
}

Status Node::open_api() {
  if (!options_.auth.empty()) {
    users_file_.emplace(options_.auth, posix_file_system(), clock_, reload_states_);
  }
  Result<UsersFile::Shared> credentials = users_file_ ? users_file_->open() : UsersFile::Shared();
  if (!credentials.ok()) return credentials.error().with_context("failed to get credential store");
  if (!options_.auth_jwt_key_file.empty()) {
    token_keys_file_.emplace(
        options_.auth_jwt_key_file,
        auth::TokenVerifier::Options{.requires_subject = options_.auth_jwt_require_user},
        posix_file_system(), clock_, reload_states_);
  }
  Result<TokenKeysFile::Shared> tokens =
      token_keys_file_ ? token_keys_file_->open() : TokenKeysFile::Shared();
  if (!tokens.ok()) return tokens.error().with_context("failed to read -auth-jwt-key-file");
  http::LocalNode::Options api = api_options(options_, shares_, budget_);
  api.components = monitored();
  if (!options_.auto_restore.empty())
    api.back_up_load = [this] { return restore_.archive_writes(TimePoint::max()); };
  api_ = std::make_unique<http::Api>(std::move(api), std::move(*credentials), clock_,
                                     std::move(*tokens));
  teardown_.add(Phase::kClients, [this] { api_->close(); });
  return {};
}

monitoring::Components Node::monitored() const {
  monitoring::Components components;
  components.add(&process_);
  components.add(this);
  components.add(&monitored_backups_);
  components.add(&changes_);
  components.add(&history_);
  components.add(&jobs_);
  components.add(&reload_states_);
  components.add(&exported_);
  return components;
}

void Node::add_to(json::JsonTree& tree) const {
  tree["store"]["database"] = options_.database;
  if (options_.cluster_level_max > 0) tree["store"]["level_held"] = options_.cluster_level_max;
  tree["network"] = network_status();
  tree["cluster"]["addr"] = options_.raft_adv_addr;
  tree["cluster"]["api_addr"] = options_.http_adv_addr;
  tree["cluster"]["https"] = tls_ ? "true" : "false";
  tree["http"]["bind_addr"] = server_->address();
  tree["http"]["auth"] = options_.has_auth() ? "enabled" : "disabled";
  if (!options_.http_allow_origin.empty()) {
    tree["http"]["allow_origin"] = options_.http_allow_origin;
  }
  monitoring::add_tls_status(tree["http"]["tls"], tls_.get());
  if (discovery_) tree["disco"] = monitoring::disco_status(discovery_->report());
}

void Node::add_to(monitoring::MetricsText& text) const {
  if (tls_) monitoring::add_tls_metrics(text, "rqlite_http_", "clients", *tls_);
  if (node_tls_.accepting) {
    monitoring::add_tls_metrics(text, "rqlite_node_", "other nodes", *node_tls_.accepting);
  }
  monitoring::add_client_metrics(text, server_->report(), budget_.report());
}

Status Node::serve_http() {
  RETURN_IF_ERROR(open_tls());
  net::Server::Options http = server_options(options_, shares_, budget_);
  http.tls = tls_.get();
  Result<std::unique_ptr<net::Server>> server = net::Server::listen(std::move(http), *api_);
  if (!server.ok()) return server.error();
  server_ = std::move(*server);
  server_->start();  // only now: /status asks the server for its address
  teardown_.add(Phase::kClients, [this] {
    api_->close();  // or the server would wait for the replies that it holds
    server_->stop(Drain::kStalledRequestTimeout);
  });
  teardown_.add(Phase::kHttp, [this] { server_->join(); });
  return {};
}

Status Node::look_for_old_cluster(const std::function<bool()>& stop_is_wanted) {
  if (!is_new_) return {};
  if (founds()) return check_claims(options_, *cluster_, clock_, stop_is_wanted);
  if (waits_after_removal_ && options_.is_alone() && !options_.has_auth()) {
    // It has ended a second cluster, and joins the first one.
    const std::string member = wait_for_claim(options_, *cluster_, clock_, stop_is_wanted);
    if (!member.empty()) peers_.join = {member};
  }
  return {};
}

Status Node::check_data_with_peers(const std::function<bool()>& stop_is_wanted) {
  RETURN_IF_ERROR(
      check_recovery(peers_, options_, *cluster_, posix_file_system(), clock_, stop_is_wanted)
          .with_context("failed to open store"));
  if (peers_.recovery) return {};
  RETURN_IF_ERROR(
      check_releases_of_members(options_, *cluster_, posix_file_system(), stop_is_wanted)
          .with_context("clustering failure"));
  return check_is_no_copy(options_, *cluster_, posix_file_system(), stop_is_wanted)
      .with_context("clustering failure");
}

void Node::look_at_users_file(bool is_asked) {
  for (const std::string& line : api_->take_refusals(clock_.now())) log("http", "{}", line);
  if (auto credentials = users_file_ ? users_file_->look(is_asked) : nullptr) {
    api_->replace_credentials(std::move(credentials));
  }
  if (auto tokens = token_keys_file_ ? token_keys_file_->look(is_asked) : nullptr) {
    api_->replace_token_keys(std::move(tokens));
  }
}

Status Node::open_tls() {
  if (options_.http_cert.empty()) return {};
  net::TlsContext::Options tls = tls_options(options_);
  tls.on_session = [this] { api_->node().counters().add(http::Counter::kTlsCertFetched); };
  Result<std::unique_ptr<net::TlsContext>> opened =
      net::TlsContext::open(std::move(tls), posix_file_system(), clock_);
  if (!opened.ok()) return opened.error();
  tls_ = std::move(*opened);
  log("http", "secure HTTPS server enabled with {}", describe_tls(tls_->options()));
  return {};
}

Status Node::take_directory() {
  FileSystem& files = posix_file_system();
  RETURN_IF_ERROR(refuse_data_of_rqlite(files, paths_).with_context("failed to open store"));
  if (const Status made = files.make_directories(paths_.directory); !made.ok()) {
    return made.with_context("failed to create extension store");
  }
  // Take the lock before touching any file: another process may use the directory.
  Result<snapshot::DirectoryLock> lock = snapshot::DirectoryLock::take(paths_.lock());
  if (!lock.ok()) return lock.error().with_context("failed to open store");
  lock_.emplace(std::move(*lock));
  const std::uint32_t level =
      level_of_data(files, paths_).value_or(options_.held(command::kLevelMax));
  if (level < command::kLevelMin) {
    return needs_earlier_release(fmt::format("the data has cluster level {}", level));
  }
  if (options_.held(level) < level) {
    return invalid("failed to open store: " +
                   command::needs_later_release("the data in " + paths_.directory, level, ""));
  }
  const bool is_shared = has_group_access(paths_.directory);
  const auto is_private = [&](const std::string& name) {
    const bool is_of_database = (paths_.directory + "/" + name).starts_with(paths_.main());
    return snapshot::DatabaseFiles::has(name) && (!is_of_database || !is_shared);
  };
  // The owner of a mounted volume, for example, is somebody else.
  if (const Status status = make_private(paths_.directory, is_private); !status.ok()) {
    warn("store", "other users of this machine may be able to read the data directory: {}",
         status.text());
  }
  RETURN_IF_ERROR(put_away_if_removed().with_context("failed to open store"));
  Result<sqlite::Extensions> extensions =
      sqlite::fill_extension_folder(files, options_.extensions(), paths_.extensions());
  if (!extensions.ok()) return extensions.error();
  connection_.extensions = std::move(*extensions);
  return {};
}

Status Node::put_away_if_removed() {
  const Result<bool> removed = replica::make_fresh_start(posix_file_system(), paths_);
  if (!removed.ok()) return removed.error();
  const Result<bool> has_old = replica::has_put_away(posix_file_system(), paths_);
  if (!has_old.ok()) return has_old.error();
  const bool restores = replica::has_handed_over(posix_file_system(), paths_.put_away());
  waits_after_removal_ = *has_old && !restores;
  if (!*removed) return {};
  log("store", "the data from before this node {} is in {} for now",
      restores ? "handed over" : "was removed from its cluster", paths_.put_away());
  return {};
}

void Node::forget_put_away() {
  if (store_->member().waits() || store_->view().awaits_backup()) return;
  const Result<std::string> kept =
      replica::forget_put_away(posix_file_system(), paths_, store_->member().cluster_id());
  if (!kept.ok()) {
    log("store", "cannot remove the data from before this node was removed from its cluster: {}",
        kept.error().text());
  } else {
    say_what_is_kept(*kept);
  }
}

Status Node::open_cluster() {
  Result<NodeTls> node_tls = NodeTls::open(options_, posix_file_system(), clock_);
  if (!node_tls.ok()) return node_tls.error();
  node_tls_ = std::move(*node_tls);
  RETURN_IF_ERROR(posix_file_system().make_directories(paths_.raft()));
  const Result<raft::RaftId> id = replica::read_or_make_raft_id(posix_file_system(), paths_);
  if (!id.ok()) return id.error().with_context("failed to open store");

  port::Cluster::Options cluster = cluster_options(options_, shares_, budget_);
  cluster.raft_id = *id;
  cluster.api_url = api_->node().options().identity.api_url;
  // The later release cannot replay the archive that a new cluster begins with.
  cluster.delays_later_release = [this] { return !has_started_; };
  cluster.port.tls = node_tls_.accepting.get();
  cluster.client.tls = node_tls_.dialing.get();
  cluster.refuses_strangers = options_.http_verify_client && !options_.node_verify_client;
  cluster.join_addresses = options_.join();
  cluster.may = [this](const net::Request& request, port::Cluster::Permission what,
                       std::function<void(port::Cluster::Login)> then) {
    const auto needed = what == port::Cluster::Permission::kJoin ? auth::Permission::kJoin
                                                                 : auth::Permission::kJoinReadOnly;
    api_->may(request, {needed},
              [wish = describe_join(request, *cluster_->store()),
               then = std::move(then)](const auth::Decision& decision) {
                using enum port::Cluster::Login;
                if (!decision.is_allowed()) return then(kRefused);
                if (!decision.identity || decision.identity->name.empty()) return then(kAnonymous);
                if (!wish.empty()) log("cluster", "user \"{}\" {}", decision.identity->name, wish);
                then(kOfUser);
              });
  };
  Result<std::unique_ptr<port::Cluster>> listening =
      port::Cluster::listen(std::move(cluster), *api_, clock_);
  if (!listening.ok()) {
    return listening.error().with_context("failed to listen on " + options_.raft_addr);
  }
  cluster_ = std::move(*listening);
  teardown_.add(Phase::kServices, [this] { cluster_->close(); });
  teardown_.add(Phase::kThreads, [this] { cluster_->join(); });
  api_->node().show(*cluster_);
  bootstrap::Founder::Options founding;
  founding.identity = {*id, options_.node_id};
  founding.raft_address = options_.raft_adv_addr;
  founding.wants_vote = !options_.raft_non_voter;
  founding.expect = founders();
  founding.level_max = options_.held(command::kLevelMax);
  founding.time_zone = own_time_zone(options_).zone;
  founding.awaits_backup = founding.expect > 0 && !options_.auto_restore.empty();
  return cluster_->read_vote(std::move(founding), posix_file_system(), paths_.founding())
      .with_context("failed to open store");
}

void Node::see_what_is_there() {
  const Result<bool> exists = posix_file_system().exists(paths_.snapshot());
  is_new_ = !exists.ok() || !*exists;
  say_what_is_there(options_.data_directory, is_new_);
  has_cluster_ = replica::has_data(posix_file_system(), paths_);
}

Status Node::open_discovery() {
  if (options_.disco_mode.empty()) return {};
  discovery::KvDiscovery::Node node;
  node.join = [this](const std::string& address) { return clustering_->join_through(address); };
  node.found = [this] { return clustering_->found_alone(); };
  node.leads = [this] { return store_->member().is_leader(); };
  Result<std::unique_ptr<Discovery>> opened =
      Discovery::open(options_, cluster_->options().raft_id, may_found(), std::move(node), clock_);
  if (!opened.ok()) return opened.error();
  discovery_ = std::move(*opened);
  teardown_.add(Phase::kServices, [this] { discovery_->stop(); });
  return {};
}

Status Node::get_into_cluster(const std::function<bool()>& stop_is_wanted) {
  Clustering clustering({options_, *cluster_, *store_, discovery_.get(), clock_, stop_is_wanted,
                         start_stop_.get_token(), peers_.join, restore_.has_backup(),
                         new_cluster_id_});
  clustering_ = &clustering;
  Status status = clustering.run();
  clustering_ = nullptr;
  if (clustering.was_removed()) {
    const Result<std::string> kept =
        replica::decide_fresh_start(posix_file_system(), paths_, store_->member().cluster_id());
    if (!kept.ok()) return kept.error();
    say_what_is_kept(*kept);
    was_removed_ = true;
  }
  return status;
}

std::uint64_t Node::founders() const {
  if (waits_after_removal_) return 0;
  return std::max(static_cast<std::uint64_t>(options_.bootstrap_expect), peers_.founders);
}

bool Node::founds() const {
  // A node that has promised to found a cluster with others must not found one alone.
  return options_.is_alone() && may_found() && !cluster_->founder().is_bound();
}

Status Node::open_store() {
  Result<replica::Store::Options> store = store_options(options_);
  if (!store.ok()) return store.error();
  const Result<bool> is_suspect = has_suspect_database(posix_file_system(), paths_);
  if (!is_suspect.ok()) return is_suspect.error();
  store->is_suspect = *is_suspect;
  store->connection.extensions = connection_.extensions;
  store->read_connections_max = shares_.readers;
  store->budget = &budget_;
  store->level_max = options_.held(level_max());
  store->on_failure = fail_hard;
  store->on_other_level = [this](std::uint32_t level) {
    log("rqlited", "the cluster has level {}, which another release applies", level);
    other_release_ = level < command::kLevelMin ? OtherRelease::kEarlier : OtherRelease::kLater;
  };
  // With a backup, Clustering founds the cluster.
  store->founds = founds() && !restore_.has_backup();
  store->new_cluster_id = new_cluster_id_;
  if (store->founds && is_new_) log("rqlited", "bootstrapping single new node");
  store->transport = &cluster_->transport();
  store->on_status = [this, led = false](const raft::Core::Status& status) mutable {
    cluster_->on_status();
    voter_poll_.note_leader(status.leader);
    const bool leads = status.role == raft::Role::kLeader;
    changes_.set_leads(leads);
    if (std::exchange(led, leads) != leads && discovery_) discovery_->on_leadership_change();
  };
  store->on_members = [this, votes = !options_.raft_non_voter](
                          const std::string& cluster_id, const std::string& secret,
                          const replica::Membership& members) mutable {
    cluster_->on_members(cluster_id, secret, members);
    changes_.on_members(cluster_id, members, cluster_->options().raft_id);
    const replica::Membership::Entry* self = members.find(cluster_->options().raft_id);
    if (self != nullptr && std::exchange(votes, self->member.wants_vote) != self->member.wants_vote)
      say_role(options_, votes);
  };
  store->scrub = [this](const std::function<void(Status)>& then) { start_scrub(then); };
  store->recovery = peers_.recovery;
  store->memory_bytes = memory_limit;
  if (users_file_) {
    store->time_limit_of = [this](std::string_view user) { return api_->time_limit_of(user); };
  }
  store->on_unstoppable = [] {
    log("rqlited", "exiting while a statement runs: the next start applies it again from the log");
    std::_Exit(1);
  };
  changes_.feed_from(*store);
  RETURN_IF_ERROR(history_.observe(*store));
  // The system's directory for temporary files may be full or read-only.
  sqlite::keep_temporary_files_in(paths_.scratch());
  Result<std::unique_ptr<replica::Store>> opened =
      replica::Store::open(std::move(*store), posix_file_system(), clock_, std::move(lock_));
  if (!opened.ok()) return opened.error();
  store_ = std::move(*opened);
  keep_rqlite_out(posix_file_system(), paths_);
  remember_auth(options_, posix_file_system());
  // A start that is refused before the node serves anyone leaves the last snapshot as it is.
  teardown_.add(Phase::kStore, [this] { store_->close(queue_ ? kLastSnapshotTimeout : 0s); });
  if (const auto& done = store_->options().recovery) {
    log("store", "node recovered successfully using {}", done->file);
  }
  if (!connection_.extensions.empty()) {
    log("db", "loaded extensions: {}", fmt::join(sqlite::names_of(connection_.extensions), ", "));
  }
  return {};
}

Status Node::open_to_all() {
  Result<std::unique_ptr<queue::Spooler>> spooler =
      queue::Spooler::open(spooler_options(), posix_file_system(), store_->sessions(), clock_);
  if (!spooler.ok()) return spooler.error();
  Result<queue::SequenceNumbers> numbers = queue::SequenceNumbers::open(
      posix_file_system(), paths_.queue_numbers(),
      std::max(queue::first_number_at(clock_.wall_now(), store_->member().configured_node_id()),
               (*spooler)->highest_old_number() + 1));
  if (!numbers.ok()) return numbers.error();
  const Status begun = cluster_->starts().begin(
      posix_file_system(), paths_.raft() + "/starts", store_->member().cluster_id(),
      {static_cast<std::uint32_t>(random_from_system()), store_->consensus().log_end_at_start()});
  if (!begun.ok()) warn("store", "cannot record this start of the node: {}", begun.text());
  cluster_->open(*store_, numbers->first());
  services_ = std::make_unique<Services>(*store_, *cluster_, transaction_limits(options_),
                                         watch_limits(shares_), clock_);
  teardown_.add(Phase::kServices, [this] { services_->stop(); });
  scrubber_ = &services_->scrubber;
  peer::Routes routes = services_->routes();
  changes_.start(*store_, *cluster_, routes);
  teardown_.add(Phase::kServices, [this] { changes_.stop(); });
  voter_poll_.add_route(routes, *store_);
  cluster_->serve(std::move(routes));
  open_queue(std::move(*numbers), std::move(*spooler));
  history::Service& history = history_.start(
      *store_, erased_places(options_.data_directory, *store_, *queue_, changes_.service()));
  teardown_.add(Phase::kServices, [this] { history_.stop(); });
  teardown_.add(Phase::kThreads, [this] { history_.join(); });
  const auto refuse_writes = [this](const std::string& why) {
    cluster_->end_writes(why);
    queue_->refuse_new();
  };
  const auto has_queued_writes = [this] {
    return !queue_->is_idle() || store_->database().applied_index() < queue_->applied_index();
  };
  const auto has_scrub_found_damage = [this] {
    const scrub::Scrubber::Report found = services_->scrubber.report();
    return !found.findings.empty() || !found.damaged.empty() || !found.disputed.empty();
  };
  restore_.open({*store_, history_.recorder(), [this](bool has) { cluster_->set_has_backup(has); },
                 [this](const std::string& why) { cluster_->hold_back_writes(why); }, refuse_writes,
                 has_queued_writes, [this] { return queue_->report().dead_letters; },
                 has_scrub_found_damage,
                 [this] { return voter_poll_.last_leader() == store_->member().raft_id(); }});
  api_->node().open({*store_, *queue_, *cluster_, services_->requests, services_->transactions,
                     services_->scrubber, history, services_->live_queries});
  return {};
}

void Node::start_scrub(const scrub::Scrubber::Done& done) {
  if (scrub::Scrubber* scrubber = scrubber_) return scrubber->begin(done);
  const bool waits = cluster_->client().later(100ms, [this, done] { start_scrub(done); });
  if (!waits) done({Code::kUnavailable, "store not open"});
}

queue::Spooler::Options Node::spooler_options() const {
  queue::Spool::Options spool{paths_.queue(), options_.queue_spool_bytes};
  spool.segment_bytes = std::min(spool.segment_bytes, spool.bytes_max / 4);
  spool.sync_after = options_.queue_sync_interval;
  return {.spool = spool,
          .dead_letter_bytes_max = options_.queue_failed_bytes,
          .on_failure = fail_hard};
}

void Node::open_queue(queue::SequenceNumbers numbers, std::unique_ptr<queue::Spooler> spooler) {
  queue_ = std::make_unique<queue::WriteQueue>(queue_limits(options_), std::move(numbers),
                                               cluster_->batch_sink(), clock_, std::move(spooler));
  queue_->start();
}

ReadinessWait::State Node::readiness() {
  const replica::Store::Report report = store_->report();
  return {.is_ready = store_->member().leader() && store_->member().is_ready(),
          .last = report.raft.last,
          .applied = report.applied,
          .is_applying = store_->applying() && !report.stalled && !store_->stuck_request()};
}

bool Node::has_old_cluster(const std::function<bool()>& stop_is_wanted) {
  return second_cluster_.look(options_, *cluster_, *store_, *queue_, stop_is_wanted) ==
         SecondCluster::State::kBack;
}

}  // namespace rqlite::rqlited
