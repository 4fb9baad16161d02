#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "cluster/discovery/http_caller.h"
#include "cluster/discovery/key_value_store.h"
#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/result.h"

namespace rqlite::discovery {

// How to reach etcd.
struct EtcdConfig {
  struct Endpoint {
    bool tls = false;
    std::string address;  // "host:port"

    friend bool operator==(const Endpoint&, const Endpoint&) = default;
  };

  std::vector<Endpoint> endpoints{{false, "localhost:2379"}};
  Nanos dial_timeout = std::chrono::seconds(5);
  std::string username;  // and password: both or neither
  std::string password;
  std::string token;  // used instead of username and password
  // Options that were set but have no effect, because they concern gRPC, which is not used here.
  std::vector<std::string> without_effect;

  static Result<EtcdConfig> parse(BytesView json);
};

// etcd 3.4 or later, over the HTTP/JSON gateway of its servers.
//
// Tries the servers in order, from the last one that answered. Keys begin with a slash. One thread
// at a time.
class EtcdStore final : public KeyValueStore {
 public:
  EtcdStore(EtcdConfig config, HttpCaller& caller);  // which must outlive it

  Result<std::optional<Bytes>> get(const std::string& key) override;
  Result<bool> create_if_absent(const std::string& key, const Bytes& value) override;
  Status put(const std::string& key, const Bytes& value) override;
  [[nodiscard]] std::string place(const std::string& key) const override;

 private:
  // Returns the body of a successful response.
  Result<Bytes> post(const std::string& path, const Bytes& body);
  // Calls one server. `is_final`: every other server would give the same answer.
  Result<Bytes> post_to(const EtcdConfig::Endpoint& endpoint, const std::string& path,
                        const Bytes& body, bool& is_final);
  Result<HttpAnswer> send(const EtcdConfig::Endpoint& endpoint, const std::string& path,
                          const Bytes& body);
  // Gets a token for the user, if one is configured.
  Status log_in(const EtcdConfig::Endpoint& endpoint, bool& is_final);

  const EtcdConfig config_;
  HttpCaller& caller_;
  std::size_t current_ = 0;  // index of the endpoint in use
  std::string token_;        // empty: none, or not yet requested
};

}  // namespace rqlite::discovery
