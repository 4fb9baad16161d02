#include "cluster/discovery/kv_discovery.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "cluster/discovery/consul_store.h"
#include "cluster/discovery/etcd_store.h"
#include "common/base/check.h"
#include "common/base/log.h"
#include "common/base/random.h"

namespace rqlite::discovery {
namespace {

DiscoReport fixed_part(DiscoMode mode) {
  DiscoReport report;
  report.mode = mode;
  report.register_interval = Registration::kLookTimeMin;
  report.report_interval = LeaderReporter::kReportInterval;
  return report;
}

std::string key_of(const std::string& cluster) { return cluster + "/leader"; }

}  // namespace

using namespace std::chrono_literals;

namespace {

constexpr Nanos kConsulConnectTimeout = 5s;

}  // namespace

Result<std::unique_ptr<StoreAccess>> StoreAccess::open(DiscoMode mode, BytesView config,
                                                       const Environment& environment,
                                                       FileSystem& files, const Clock& clock) {
  CHECK(has_key(mode));
  std::unique_ptr<StoreAccess> made(new StoreAccess(files));
  if (mode == DiscoMode::kConsul) {
    RETURN_IF_ERROR(made->open_consul(config, environment, files, clock));
  } else {
    RETURN_IF_ERROR(made->open_etcd(config, clock));
  }
  return made;
}

std::unique_ptr<StoreAccess::View> StoreAccess::view(std::shared_ptr<Pause> pause) {
  return std::make_unique<View>(*this, std::move(pause));
}

Status StoreAccess::open_consul(BytesView config, const Environment& environment, FileSystem& files,
                                const Clock& clock) {
  constexpr const char* kContext = "create Consul config";
  const Result<ConsulConfig> parsed = ConsulConfig::parse(config, environment, files);
  if (!parsed.ok()) return parsed.error().with_context(kContext);
  const Result<net::TlsDialer::Options> tls = dialer_options(parsed->tls, files, pem_);
  if (parsed->use_tls && !tls.ok()) return tls.error().with_context(kContext);
  const Status opened =
      open_clients(parsed->use_tls ? &*tls : nullptr, kConsulConnectTimeout, clock);
  if (!opened.ok()) return opened.with_context(kContext);
  make_store_ = [its_config = *parsed](HttpCaller& caller) {
    return std::make_unique<ConsulStore>(its_config, caller);
  };
  return {};
}

Status StoreAccess::open_etcd(BytesView config, const Clock& clock) {
  constexpr const char* kContext = "create etcd config";
  const Result<EtcdConfig> parsed = EtcdConfig::parse(config);
  if (!parsed.ok()) return parsed.error().with_context(kContext);
  if (!parsed->without_effect.empty()) {
    log("disco",
        "these options of the discovery configuration are about gRPC and have no effect, because "
        "etcd is reached through its HTTP gateway: {}",
        fmt::join(parsed->without_effect, ", "));
  }
  const bool use_tls = std::any_of(parsed->endpoints.begin(), parsed->endpoints.end(),
                                   [](const EtcdConfig::Endpoint& each) { return each.tls; });
  net::TlsDialer::Options tls;
  tls.component = "disco";
  const Status opened = open_clients(use_tls ? &tls : nullptr, parsed->dial_timeout, clock);
  if (!opened.ok()) return opened.with_context(kContext);
  make_store_ = [its_config = *parsed](HttpCaller& caller) {
    return std::make_unique<EtcdStore>(its_config, caller);
  };
  return {};
}

Status StoreAccess::open_clients(const net::TlsDialer::Options* tls, Nanos connect_timeout,
                                 const Clock& clock) {
  net::Client::Options options;
  options.connect_timeout = connect_timeout;
  options.idle_connections_max = 2;  // one for each thread that uses the store
  options.thread_name = "disco-client";
  plain_ = std::make_unique<net::Client>(options);
  if (tls == nullptr) return {};
  Result<std::unique_ptr<net::TlsDialer>> dialer = net::TlsDialer::open(*tls, pem_, clock);
  if (!dialer.ok()) return dialer.error();
  dialer_ = *std::move(dialer);
  options.tls = dialer_.get();
  options.thread_name = "disco-tls";
  tls_ = std::make_unique<net::Client>(options);
  return {};
}

KvDiscovery::KvDiscovery(Options options, Node node, const Clock& clock)
    : options_(std::move(options)),
      node_(std::move(node)),
      clock_(clock),
      register_pause_(std::make_shared<Pause>(clock)),
      report_pause_(std::make_shared<Pause>(clock)),
      figures_(fixed_part(options_.mode), clock) {}

KvDiscovery::~KvDiscovery() {
  stop();
  thread_.join();
}

Result<std::unique_ptr<KvDiscovery>> KvDiscovery::open(Options options, Node node,
                                                       const Environment& environment,
                                                       FileSystem& files, const Clock& clock) {
  std::unique_ptr<KvDiscovery> made(new KvDiscovery(std::move(options), std::move(node), clock));
  Result<std::unique_ptr<StoreAccess>> access =
      StoreAccess::open(made->options_.mode, made->options_.config, environment, files, clock);
  if (!access.ok()) return access.error().with_context("failed to start discovery service");
  made->access_ = *std::move(access);
  made->register_view_ = made->access_->view(made->register_pause_);
  made->report_view_ = made->access_->view(made->report_pause_);
  return made;
}

void KvDiscovery::start_reporting() {
  CHECK(reporter_ == nullptr);
  const Registration::Self& self = options_.self;
  reporter_ = std::make_unique<LeaderReporter>(
      key_of(options_.key), LeaderEntry{self.id, self.api_url, self.raft_address, {}},
      LeaderReporter::Dependencies{report_view_->store(), *report_pause_, figures_, clock_,
                                   node_.leads});
  thread_ = Thread("disco", [this] { reporter_->run(); });
}

Status KvDiscovery::register_node() {
  Registration registration(
      key_of(options_.key), options_.self,
      {register_view_->store(), *register_pause_, figures_, node_.join, node_.found},
      Random(random_from_system()));
  return registration.run();
}

void KvDiscovery::stop() {
  register_pause_->stop();
  report_pause_->stop();
}

}  // namespace rqlite::discovery
