#pragma once

#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>

#include "cluster/discovery/address_lookup.h"
#include "cluster/discovery/config.h"
#include "cluster/discovery/http_caller.h"
#include "cluster/discovery/key_value_store.h"
#include "cluster/discovery/leader_reporter.h"
#include "cluster/discovery/registration.h"
#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/file_system.h"
#include "common/base/pause.h"
#include "common/base/result.h"
#include "common/base/thread.h"

namespace rqlite::discovery {

// Access to Consul or etcd, with the settings that all threads share.
class StoreAccess {
 public:
  // The error is the text for the user: "create Consul config: …". `files` must outlive this object
  // and its views. Precondition: a mode with a key.
  static Result<std::unique_ptr<StoreAccess>> open(DiscoMode mode, BytesView config,
                                                   const Environment& environment,
                                                   FileSystem& files);

  // One thread's access to the store, until `stop` is requested.
  class View {
   public:
    View(const StoreAccess& access, std::stop_token stop)
        : caller_(access.make_options_, std::move(stop)), store_(access.make_store_(caller_)) {}

    KeyValueStore& store() { return *store_; }

   private:
    CurlCaller caller_;
    const std::unique_ptr<KeyValueStore> store_;
  };
  [[nodiscard]] std::unique_ptr<View> view(std::stop_token stop) const;

 private:
  StoreAccess() = default;
  Status open_consul(BytesView config, const Environment& environment, FileSystem& files);
  Status open_etcd(BytesView config);

  // Constant once it is open.
  CurlCaller::MakeOptions make_options_;
  std::function<std::unique_ptr<KeyValueStore>(HttpCaller&)> make_store_;
};

// Implements -disco-mode=consul-kv and etcd-kv: finds a cluster through a key, and keeps the key up
// to date while this node leads.
//
// Threads: "disco" writes reports and calls `leads`. The caller's thread runs register_node(),
// which calls `join` and `found`. Stop: stop(), or the destructor.
class KvDiscovery {
 public:
  struct Options {
    DiscoMode mode = DiscoMode::kConsul;
    std::string key = "rqlite";  // names the cluster: the key is "<key>/leader"
    Bytes config;                // the JSON text of read_disco_config()
    Registration::Self self;
  };
  // Callbacks into this node.
  struct Node {
    std::function<Status(const std::string& address)> join;  // see Registration::Dependencies
    std::function<Status()> found;
    std::function<bool()> leads;  // must not block
  };

  // The error is the text for the user: "failed to start discovery service: …". Arguments passed by
  // reference must outlive this object.
  static Result<std::unique_ptr<KvDiscovery>> open(Options options, Node node,
                                                   const Environment& environment,
                                                   FileSystem& files, const Clock& clock);
  ~KvDiscovery();
  KvDiscovery(const KvDiscovery&) = delete;
  KvDiscovery& operator=(const KvDiscovery&) = delete;

  // Starts to keep the key up to date. Call it once.
  void start_reporting();
  // For a node without a cluster: blocks until it is in one. Returns the result of
  // Registration::run(). stop() ends it, but `join` and `found` must end by themselves.
  Status register_node();

  // Reports at once that this node has become leader or has stepped down. Any thread; never blocks.
  void on_leadership_change() { report_pause_->wake(); }
  // Any thread.
  void stop();
  [[nodiscard]] DiscoReport report() const { return figures_.report(); }

 private:
  KvDiscovery(Options options, Node node, const Clock& clock);

  const Options options_;
  const Node node_;
  const Clock& clock_;
  const std::shared_ptr<Pause> register_pause_;
  const std::shared_ptr<Pause> report_pause_;
  std::stop_source stop_;
  DiscoFigures figures_;
  std::unique_ptr<StoreAccess::View> register_view_;
  std::unique_ptr<StoreAccess::View> report_view_;
  std::unique_ptr<LeaderReporter> reporter_;  // null: not started

  Thread thread_;
};

}  // namespace rqlite::discovery
