#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "api/auth/gate.h"
#include "api/http/counters.h"
#include "api/http/local_node.h"
#include "api/http/origin_policy.h"
#include "common/base/clock.h"
#include "common/net/message.h"

namespace rqlite::http {

struct Route;

// The client API: finds the route of a request, checks its permissions and has its function answer
// it.
//
// Threads: handle() and admit() run on the HTTP threads, the others on any.
class Api final : public net::Handler, private LocalNode::Users {
 public:
  // `credentials`: the users and their permissions. If it and `tokens` are null, everyone may do
  // everything.
  Api(LocalNode::Options options, std::shared_ptr<const auth::Credentials> credentials,
      const Clock& clock, std::shared_ptr<const auth::TokenVerifier> tokens = nullptr);

  [[nodiscard]] LocalNode& node() { return node_; }

  // Drops the requests whose password waits to be hashed, and takes no more messages of
  // WebSockets. The API holds no reply afterwards. The store and the services may be gone already.
  void close();

  // Puts a new credentials file into effect. Precondition: the API was created with one.
  void replace_credentials(std::shared_ptr<const auth::Credentials> credentials) {
    gate_.replace(std::move(credentials));
  }
  // The same for the keys of tokens.
  void replace_token_keys(std::shared_ptr<const auth::TokenVerifier> tokens) {
    gate_.replace(std::move(tokens));
  }
  // See auth::Credentials. Precondition: the API was created with a credentials file.
  [[nodiscard]] Nanos time_limit_of(std::string_view user) const {
    return gate_.time_limit_of(user);
  }
  // Returns what the log should say now about refused requests with a login. Call it every second.
  std::vector<std::string> take_refusals(TimePoint now) { return gate_.take_refusals(now); }
  // Calls `then` with whether the request's login has what it needs, at once or later on a thread
  // of the API. Thread-safe.
  void may(const net::Request& request, auth::Needs needs, std::function<void(auth::Decision)> then,
           auth::Gate::Need need = auth::Gate::Need::kRequired);

  void handle(net::Request request, std::shared_ptr<net::Reply> reply) override;
  void admit(net::Request head, std::function<void(Admission)> then) override;

 private:
  struct Caller;

  std::string user_of(const net::Request& request) override;
  std::string name_of(const net::Request& request) override;
  command::User writer_named(std::string_view name) override;
  command::User sender_of(const net::Request& request) override;
  std::string describe(const net::Request& request) override;
  bool only_reads(const net::Request& request) override;
  void may_query(const net::Request& request,
                 std::function<void(const Result<net::Request>&)> then) override;
  void may_write(const net::Request& request, std::function<void(bool)> then) override;
  void would_allow(net::Request head, std::function<void(auth::Decision)> then) override;

  // Finds the route, and checks the parameters against it. Returns a response if the request ends
  // here.
  std::optional<net::Response> find_route(net::Request& request, const Route*& route) const;

  // Continues handle() when the permissions have been checked.
  void decided(const Route& route, const auth::Decision& decision, net::Request&& request,
               std::shared_ptr<net::Reply> reply);
  // Counts the request. Returns a refusal if its login or its method is not allowed.
  std::optional<net::Response> judge(const Route& route, const auth::Decision& decision,
                                     const Caller& caller);
  static net::Response unauthorized(const Route& route, const auth::Decision& decision,
                                    const Caller& caller);
  // What the route's statements take; nullopt if its body has none, or goes to a file.
  [[nodiscard]] std::optional<RequestCost> cost_of(const Route& route,
                                                   const net::Request& head) const;
  // As RequestMemory::admit(), for the statements of the request.
  Status hold_memory(const Route& route, const net::Request& request,
                     const auth::Identity* identity, std::shared_ptr<net::Reply>& reply) const;
  // Refuses a request whose announced size alone is too much, before its body takes memory.
  [[nodiscard]] std::optional<net::Response> refuse_by_size(const Route& route,
                                                            const net::Request& head) const;
  // `too_large` is the refusal for a request that is allowed.
  Admission admission(const Route& route, const auth::Decision& decision, const Caller& caller,
                      std::optional<net::Response> too_large);

  const OriginPolicy origins_;
  auth::Gate gate_;
  LocalNode node_;
};

}  // namespace rqlite::http
