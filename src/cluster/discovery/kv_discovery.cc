#include "cluster/discovery/kv_discovery.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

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
                                                       FileSystem& files) {
  CHECK(has_key(mode));
  std::unique_ptr<StoreAccess> made(new StoreAccess());
  if (mode == DiscoMode::kConsul) {
    RETURN_IF_ERROR(made->open_consul(config, environment, files));
  } else {
    RETURN_IF_ERROR(made->open_etcd(config));
  }
  return made;
}

std::unique_ptr<StoreAccess::View> StoreAccess::view(std::stop_token stop) const {
  return std::make_unique<View>(*this, std::move(stop));
}

Status StoreAccess::open_consul(BytesView config, const Environment& environment,
                                FileSystem& files) {
  constexpr const char* kContext = "create Consul config";
  const Result<ConsulConfig> parsed = ConsulConfig::parse(config, environment, files);
  if (!parsed.ok()) return parsed.error().with_context(kContext);
  const ConsulConfig::Tls tls = parsed->use_tls ? parsed->tls : ConsulConfig::Tls();
  Result<curl::Client::Options> first = client_options(tls, files);
  if (!first.ok()) return first.error().with_context(kContext);
  make_options_ = [tls, &files, valid = *std::move(first), failure = std::string()]() mutable {
    Result<curl::Client::Options> now = client_options(tls, files);
    const std::string why = now.status().text();
    if (std::exchange(failure, why) != why && !now.ok())
      warn("disco", "the last valid certificates stay in use: {}", why);
    if (now.ok()) valid = *std::move(now);
    valid.connect_timeout = kConsulConnectTimeout;
    return valid;
  };
  make_store_ = [its_config = *parsed](HttpCaller& caller) {
    return std::make_unique<ConsulStore>(its_config, caller);
  };
  return {};
}

Status StoreAccess::open_etcd(BytesView config) {
  constexpr const char* kContext = "create etcd config";
  const Result<EtcdConfig> parsed = EtcdConfig::parse(config);
  if (!parsed.ok()) return parsed.error().with_context(kContext);
  if (!parsed->without_effect.empty()) {
    log("disco",
        "these options of the discovery configuration are about gRPC and have no effect, because "
        "etcd is reached through its HTTP gateway: {}",
        fmt::join(parsed->without_effect, ", "));
  }
  make_options_ = [timeout = parsed->dial_timeout] {
    return curl::Client::Options{.connect_timeout = timeout};
  };
  make_store_ = [its_config = *parsed](HttpCaller& caller) {
    return std::make_unique<EtcdStore>(its_config, caller);
  };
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
  const Result<std::unique_ptr<StoreAccess>> access =
      StoreAccess::open(made->options_.mode, made->options_.config, environment, files);
  if (!access.ok()) return access.error().with_context("failed to start discovery service");
  made->register_view_ = (*access)->view(made->stop_.get_token());
  made->report_view_ = (*access)->view(made->stop_.get_token());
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
  stop_.request_stop();
}

}  // namespace rqlite::discovery
