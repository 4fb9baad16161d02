#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "cluster/discovery/address_lookup.h"
#include "cluster/discovery/config.h"
#include "cluster/discovery/resolver.h"
#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/pause.h"
#include "common/base/result.h"

namespace rqlite::discovery {

// Settings of -disco-mode=dns: each address of the name is a node, all on the same port.
struct DnsConfig {
  std::string name = "rqlite";
  std::uint16_t port = 0;

  static Result<DnsConfig> parse(BytesView json, std::uint16_t default_port);
};

// Settings of -disco-mode=dns-srv: the service's records give hosts and ports.
struct SrvConfig {
  std::string name = "rqlite";
  std::string service = "rqlite";

  static Result<SrvConfig> parse(BytesView json);
  // "_<service>._tcp.<name>".
  [[nodiscard]] std::string dns_name() const;
};

// Finds addresses of other nodes. Arguments passed by reference must outlive it.
class DnsLookup {
 public:
  // By a name: each of its addresses is a node, all on the same port.
  //
  // The environment variable RQLITE_DISCO_DNS_HOSTS, a list "host:port,host:port", replaces the
  // name service: find() returns its elements in their order.
  DnsLookup(const DnsConfig& config, Resolver& resolver, const Environment& environment,
            const Clock& clock);
  // By a service's records: each address of each host they name is a node, on the record's port.
  // Ignores priority and weight. A target that cannot be resolved fails the whole lookup: founding
  // a cluster with a node missing by chance would be unsafe.
  DnsLookup(const SrvConfig& config, Resolver& resolver, const Clock& clock);

  // Returns the nodes' Raft addresses, "host:port", sorted and without duplicates; there may be
  // none. Blocks until they are found; kUnavailable if it is stopped first.
  Result<std::vector<std::string>> find();
  // Any thread.
  [[nodiscard]] DiscoReport report() const { return figures_.report(); }

 private:
  const std::function<Result<std::vector<std::string>>()> resolve_;
  DiscoFigures figures_;
};

// Implements -disco-mode=dns and dns-srv with the system's resolver.
class SystemLookup {
 public:
  // `config` is the JSON text of read_disco_config(), `raft_port` the port to which this node's
  // Raft address is bound. The error is the text for the user: "error reading DNS configuration:
  // …". The clock must outlive this object. Precondition: a mode without a key.
  static Result<std::unique_ptr<SystemLookup>> open(DiscoMode mode, BytesView config,
                                                    std::uint16_t raft_port,
                                                    const Environment& environment,
                                                    const Clock& clock);

  Result<std::vector<std::string>> find() { return lookup_->find(); }
  [[nodiscard]] DiscoReport report() const { return lookup_->report(); }

  // Cancels the current find() and all later ones. Any thread.
  void stop() { pause_->stop(); }

 private:
  explicit SystemLookup(const Clock& clock)
      : pause_(std::make_shared<Pause>(clock)), resolver_(pause_) {}

  const std::shared_ptr<Pause> pause_;
  SystemResolver resolver_;
  std::unique_ptr<DnsLookup> lookup_;
};

}  // namespace rqlite::discovery
