#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/mutex.h"
#include "common/base/pause.h"
#include "common/base/result.h"
#include "common/base/thread.h"
#include "common/curl/client.h"
#include "tools/shell/http_sender.h"

namespace rqlite::shell {

// Sends requests to a node, and to others if it does not answer.
class NodeClient {
 public:
  struct Options {
    std::vector<std::string> hosts;  // "host:port"; the first one is asked first
    std::string scheme = "http";
    std::string prefix = "/";  // before the path of each request
    std::string login = {};    // "name:password"; empty: none
    std::string token = {};    // a JSON Web Token, in place of a login
    std::string mistake = {};  // why no host can be asked with these options; empty: they are right
    std::chrono::nanoseconds timeout = std::chrono::seconds(30);  // 0: none
  };

  // `sender` must outlive *this.
  NodeClient(HttpSender& sender, Options options);

  // How long a request may take. Files of any size need a limit for standstill only, and a server
  // may check an uploaded database for long.
  enum class Limit : std::uint8_t { kTimeout, kStandstill, kNone };

  // Sends `request`, whose URL is a path such as "db/query", to the current host, and to the others
  // in their order if it cannot be reached. A host that answers becomes the current one. Follows
  // permanent redirects. Sets login, timeout, and for writes a key with which a host can tell that
  // it has executed the request before.
  //
  // Returns the response, whatever its status. kUnavailable: no host answered; the log has the
  // reasons. kUnknown: cancel() was called. Others come from the request's functions.
  Result<curl::Response> send(curl::Request request, Limit limit = Limit::kTimeout);

  // The same for statements, with Limit::kStandstill. After ask_node_to_cancel(), the first
  // cancel() asks the node to end them, and the node's response says what became of them. Only the
  // second one disconnects.
  enum class Hosts : std::uint8_t { kAny, kCurrent };  // as send(), or as send_once()
  Result<curl::Response> send_statements(curl::Request request, Hosts hosts = Hosts::kAny)
      EXCLUDES(mutex_);
  // For a person who may interrupt. It costs the node an idempotency key for each write.
  void ask_node_to_cancel() { asks_node_to_cancel_ = true; }

  // The same as send() for a request that must not be repeated, so only to the current host.
  Result<curl::Response> send_once(curl::Request request, Limit limit = Limit::kTimeout);
  // Makes the next request use a new connection. libcurl repeats a request by itself if a kept
  // connection closes without a response.
  void close_connections() { sender_.close_connections(); }

  // Asks the current host for `path` without patience, and without a word about failures.
  Result<curl::Response> ask_briefly(const std::string& path);
  // The same for the callbacks of a request that is running.
  Result<curl::Response> ask_meanwhile(const std::string& path);

  // Sends a request to another node of the cluster, as it is.
  Result<curl::Response> send_to_url(curl::Request request);

  [[nodiscard]] const std::string& host() const { return options_.hosts[current_]; }
  [[nodiscard]] std::string url() const { return options_.scheme + "://" + host(); }
  // That of a path such as "status" on the current host.
  [[nodiscard]] std::string url_of(const std::string& path) const { return url_at(host(), path); }
  [[nodiscard]] std::size_t host_count() const { return options_.hosts.size(); }
  // Makes the next host the current one.
  void skip_host() { current_ = (current_ + 1) % host_count(); }

  // Ends the current request, and those that follow until resume(). Any thread.
  void cancel() EXCLUDES(mutex_);
  void resume();

 private:
  // Asks again and again, because a write can be cancelled only once it has turned out to be long.
  void keep_cancelling(const std::string& url, Pause& pause);
  void disconnect();
  void set_limit(curl::Request& request, Limit limit) const;
  // Makes a follower wait as long for the leader as this client waits for the follower.
  void pass_on_timeout(curl::Request& request) const;
  void set_credentials(curl::Request& request) const;
  [[nodiscard]] std::string url_at(const std::string& host, const std::string& path) const;
  Result<curl::Response> send_to(const std::string& host, curl::Request request);
  Result<curl::Response> follow(curl::Request& request);

  HttpSender& sender_;
  const Options options_;
  std::size_t current_ = 0;  // in options_.hosts
  std::atomic<bool> is_cancelled_{false};
  bool asks_node_to_cancel_ = false;

  struct Canceller {
    std::string url;
    Pause pause{system_clock()};
    std::optional<Thread> thread = std::nullopt;  // from the first cancel() on
  };
  Mutex mutex_;
  std::unique_ptr<Canceller> canceller_ GUARDED_BY(mutex_);  // of the current request
};

// Gives `request` an idempotency key, with which a host recognizes a write that the cluster has
// executed before. Returns the key, which is a new one if `key` is empty.
std::string add_key(curl::Request& request, std::string key = "");

// Appends "name=value", or several of them, to the query of `url`.
void add_to_query(std::string& url, std::string_view parameters);

// "503 Service Unavailable".
std::string status_text(int status);

}  // namespace rqlite::shell
