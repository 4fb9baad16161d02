#pragma once

#include <string>

#include "cluster/discovery/config.h"
#include "cluster/discovery/http_caller.h"
#include "cluster/discovery/key_value_store.h"
#include "common/base/bytes.h"
#include "common/base/file_system.h"
#include "common/base/result.h"
#include "common/net/tls_context.h"

namespace rqlite::discovery {

// How to reach Consul.
//
// Settings that the JSON leaves out come from the environment variables of Consul's clients
// (CONSUL_HTTP_ADDR and so on), and then from Consul's defaults.
struct ConsulConfig {
  // How to verify the server, and this client's certificate. The first of several sources counts.
  struct Tls {
    bool verify_server = true;
    std::string server_name;  // expected in its certificate; empty: the host that is called
    std::string ca_file;      // PEM file of CAs; none of these three: the system's
    std::string ca_pem;
    std::string ca_path;   // a directory of such files
    std::string cert_pem;  // and key_pem, or the files: both or neither
    std::string key_pem;
    std::string cert_file;
    std::string key_file;
  };

  std::string address = "127.0.0.1:8500";
  std::string path_prefix;  // prefix of every path: "/consul"; mostly empty
  bool use_tls = false;
  std::string datacenter;  // empty, like the next two: the agent's own
  std::string name_space;
  std::string partition;
  std::string token;     // empty: none is sent
  std::string username;  // and password, for a proxy before Consul; empty: none is sent
  std::string password;
  Tls tls;

  // Also reads the token file. The error names the setting that is wrong.
  static Result<ConsulConfig> parse(BytesView json, const Environment& environment,
                                    FileSystem& files);
};

// The options of a client with these settings. Reads and checks the files that they name.
Result<curl::Client::Options> client_options(const ConsulConfig::Tls& tls, FileSystem& files);

// Consul's key/value store, over its HTTP API, with consistent reads. Thread-safe if the caller is.
class ConsulStore final : public KeyValueStore {
 public:
  ConsulStore(ConsulConfig config, HttpCaller& caller);  // which must outlive it

  Result<std::optional<Bytes>> get(const std::string& key) override;
  Result<bool> create_if_absent(const std::string& key, const Bytes& value) override;
  Status put(const std::string& key, const Bytes& value) override;
  [[nodiscard]] std::string place(const std::string& key) const override;

 private:
  // The key's path, with the parameters that every request needs.
  [[nodiscard]] std::string target(const std::string& key, const std::string& query) const;
  [[nodiscard]] HttpCall call_for(const std::string& target) const;
  // Returns whether Consul wrote the value.
  Result<bool> write(const std::string& target, const Bytes& value);
  // The error for a response with an unexpected status.
  [[nodiscard]] Status refusal(const HttpAnswer& answer) const;

  const ConsulConfig config_;
  HttpCaller& caller_;
};

}  // namespace rqlite::discovery
