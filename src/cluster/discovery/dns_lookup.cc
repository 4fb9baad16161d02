#include "cluster/discovery/dns_lookup.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "cluster/discovery/address_lookup.h"
#include "common/base/check.h"
#include "common/json/mistakes.h"
#include "common/net/host_port.h"

namespace rqlite::discovery {

namespace {

Status check_name(const std::string& what, const std::string& name) {
  if (name.empty()) return {Code::kInvalid, what + " is empty"};
  if (name.find('\0') != std::string::npos) return {Code::kInvalid, what + " is no name"};
  return {};
}

constexpr const char* kHosts = "RQLITE_DISCO_DNS_HOSTS";

DiscoReport fixed_part(const DnsConfig& config) {
  DiscoReport report;
  report.mode = DiscoMode::kDns;
  report.name = config.name;
  report.port = config.port;
  return report;
}

Result<std::vector<std::string>> hosts_in(const std::string& list) {
  std::vector<std::string> addresses;
  std::size_t start = 0;
  while (start <= list.size()) {
    const std::size_t comma = std::min(list.find(',', start), list.size());
    std::string address = list.substr(start, comma - start);
    start = comma + 1;
    if (!net::HostPort::parse(address).ok()) {
      return Status(Code::kInvalid, std::string(kHosts) + ": invalid address " + address);
    }
    addresses.push_back(std::move(address));
  }
  return addresses;
}

DiscoReport fixed_part(const SrvConfig& config) {
  DiscoReport report;
  report.mode = DiscoMode::kDnsSrv;
  report.name = config.name;
  report.service = config.service;
  report.dns_name = config.dns_name();
  return report;
}

// "1.2.3.4:4002", "[fd00::1]:4002".
std::string join_host_port(const std::string& ip, std::uint16_t port) {
  const bool is_v6 = ip.find(':') != std::string::npos;
  return (is_v6 ? "[" + ip + "]" : ip) + ":" + std::to_string(port);
}

// Sorts the addresses and removes duplicates.
void tidy(std::vector<std::string>& addresses) {
  std::sort(addresses.begin(), addresses.end());
  addresses.erase(std::unique(addresses.begin(), addresses.end()), addresses.end());
}

Result<std::vector<std::string>> resolve_name(const DnsConfig& config, Resolver& resolver,
                                              const Environment& environment) {
  if (const std::optional<std::string> hosts = environment(kHosts)) return hosts_in(*hosts);
  const Result<std::vector<std::string>> found = resolver.addresses_of(config.name);
  if (!found.ok()) return found.error();
  std::vector<std::string> addresses;
  for (const std::string& ip : *found) addresses.push_back(join_host_port(ip, config.port));
  tidy(addresses);
  return addresses;
}

Result<std::vector<std::string>> resolve_service(const SrvConfig& config, Resolver& resolver) {
  const Result<std::vector<SrvRecord>> records = resolver.services_of(config.dns_name());
  if (!records.ok()) return records.error();
  std::vector<std::string> addresses;
  // The name of a node that is down may not resolve, while the others have a cluster.
  Status failure;
  for (const SrvRecord& record : *records) {
    if (record.target.empty()) {
      return Status(Code::kUnavailable,
                    "lookup " + config.dns_name() + ": its record says that there is no host");
    }
    // A target is a complete name: the dot disables the search list of resolv.conf.
    const Result<std::vector<std::string>> found = resolver.addresses_of(record.target + ".");
    if (!found.ok()) {
      failure = found.error();
      continue;
    }
    for (const std::string& ip : *found) addresses.push_back(join_host_port(ip, record.port));
  }
  if (addresses.empty()) RETURN_IF_ERROR(failure);
  tidy(addresses);
  return addresses;
}

}  // namespace

Result<DnsConfig> DnsConfig::parse(BytesView json, std::uint16_t default_port) {
  const Result<ConfigObject> object = ConfigObject::parse(json);
  if (!object.ok()) return object.error();
  DnsConfig config;
  Mistakes mistakes;
  std::int64_t port = default_port;
  mistakes.add(object->read("name", config.name));
  mistakes.add(object->read("port", port));
  mistakes.add(check_name("name", config.name));
  if (port < 1 || port > UINT16_MAX) {
    mistakes.add(invalid("port " + std::to_string(port) + " is not from 1 to 65535"));
  }
  config.port = static_cast<std::uint16_t>(port);
  mistakes.add(object->check_keys());
  RETURN_IF_ERROR(mistakes.status());
  return config;
}

Result<SrvConfig> SrvConfig::parse(BytesView json) {
  const Result<ConfigObject> object = ConfigObject::parse(json);
  if (!object.ok()) return object.error();
  SrvConfig config;
  Mistakes mistakes;
  mistakes.add(object->read("name", config.name));
  mistakes.add(object->read("service", config.service));
  mistakes.add(check_name("name", config.name));
  mistakes.add(check_name("service", config.service));
  mistakes.add(object->check_keys());
  RETURN_IF_ERROR(mistakes.status());
  return config;
}

std::string SrvConfig::dns_name() const { return "_" + service + "._tcp." + name; }

DnsLookup::DnsLookup(const DnsConfig& config, Resolver& resolver, const Environment& environment,
                     const Clock& clock)
    : resolve_([=, &resolver] { return resolve_name(config, resolver, environment); }),
      figures_(fixed_part(config), clock) {}

DnsLookup::DnsLookup(const SrvConfig& config, Resolver& resolver, const Clock& clock)
    : resolve_([=, &resolver] { return resolve_service(config, resolver); }),
      figures_(fixed_part(config), clock) {}

Result<std::vector<std::string>> DnsLookup::find() {
  Result<std::vector<std::string>> found = resolve_();
  if (found.ok()) {
    figures_.found(*found);
  } else {
    figures_.count(found.error());
  }
  return found;
}

Result<std::unique_ptr<SystemLookup>> SystemLookup::open(DiscoMode mode, BytesView config,
                                                         std::uint16_t raft_port,
                                                         const Environment& environment,
                                                         const Clock& clock) {
  constexpr const char* kDnsContext = "error reading DNS configuration";
  CHECK(!has_key(mode));
  std::unique_ptr<SystemLookup> made(new SystemLookup(clock));
  if (mode == DiscoMode::kDns) {
    const Result<DnsConfig> parsed = DnsConfig::parse(config, raft_port);
    if (!parsed.ok()) return parsed.error().with_context(kDnsContext);
    made->lookup_ = std::make_unique<DnsLookup>(*parsed, made->resolver_, environment, clock);
  } else {
    const Result<SrvConfig> parsed = SrvConfig::parse(config);
    if (!parsed.ok()) return parsed.error().with_context(kDnsContext);
    made->lookup_ = std::make_unique<DnsLookup>(*parsed, made->resolver_, clock);
  }
  return made;
}

}  // namespace rqlite::discovery
