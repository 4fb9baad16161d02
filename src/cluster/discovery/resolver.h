#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/pause.h"
#include "common/base/result.h"

namespace rqlite::discovery {

// A host and port that offer a service.
struct SrvRecord {
  std::string target;  // a complete name without the final dot; empty: no host
  std::uint16_t port = 0;

  friend bool operator==(const SrvRecord&, const SrvRecord&) = default;
};

// Queries the name service. It is an error if the name, or a record of the requested type, does not
// exist. kUnavailable also if the query was stopped.
class Resolver {
 public:
  virtual ~Resolver() = default;
  // Returns IP addresses as text without brackets, in any order. A dot at the end of `name` means
  // that the name is complete.
  virtual Result<std::vector<std::string>> addresses_of(const std::string& name) = 0;
  virtual Result<std::vector<SrvRecord>> services_of(const std::string& name) = 0;
};

// Returns the SRV records in the answer section of a DNS message; ignores others. kInvalid if the
// message is malformed.
Result<std::vector<SrvRecord>> read_srv_answer(BytesView message);

// Uses the system's resolver for hosts (/etc/hosts, /etc/resolv.conf and all sources in
// /etc/nsswitch.conf), and its DNS library for services.
//
// The system's calls may take half a minute and cannot be canceled. So each runs on its own thread,
// which is detached when the pause is stopped.
class SystemResolver final : public Resolver {
 public:
  explicit SystemResolver(std::shared_ptr<Pause> pause) : pause_(std::move(pause)) {}

  Result<std::vector<std::string>> addresses_of(const std::string& name) override;
  Result<std::vector<SrvRecord>> services_of(const std::string& name) override;

 private:
  const std::shared_ptr<Pause> pause_;
};

}  // namespace rqlite::discovery
