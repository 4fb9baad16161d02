#include "api/http/libsql.h"

#include <atomic>
#include <string>
#include <utility>

#include "api/hrana/pipeline.h"
#include "api/http/request_options.h"
#include "cluster/port/cluster.h"
#include "services/requests/requests.h"
#include "services/transactions/transactions.h"

namespace rqlite::http {
namespace {

class ClusterDatabase final : public hrana::Database {
 public:
  ClusterDatabase(const LocalNode& node, std::shared_ptr<net::Reply> reply)
      : node_(node), reply_(std::move(reply)) {
    reply_->on_gone([is_gone = is_gone_] { *is_gone = true; });
  }

  Status check_size(std::size_t bytes, bool reads_only) const override {
    if (bytes < RequestCost::kSmallBytes) return {};
    const RequestCost cost = node_.cost(RequestCost::Form::kSql, /*may_write=*/!reads_only);
    const Status fits = node_.memory().check(cost.of_size(bytes));
    return fits.ok() ? Status() : invalid(fits.text());
  }
  void run(Bytes request, bool reads_only, requests::Requests::Then then) override {
    if (Status fits = check_size(request.size(), reads_only); !fits.ok()) return then(fits);
    auto is_wanted = [reply = reply_, is_gone = is_gone_] {
      reply->stop_switch().connect();
      return !*is_gone && !reply->stop_switch().is_on();
    };
    node_.requests().run(std::move(request),
                         {.reads_only = reads_only, .is_wanted = std::move(is_wanted)},
                         noting_size(std::move(then)));
  }
  void call(transactions::Call call, transactions::Then then) override {
    node_.transactions().call(std::move(call), noting_size(std::move(then)));
  }
  bool knows_scripts() const override { return node_.member().level() >= command::kFourthLevel; }
  void post(UniqueFunction<void()> work) override {
    is_large_ ? reply_->post_long(std::move(work)) : reply_->post(std::move(work));
  }

 private:
  template <typename Outcome>
  std::function<void(Result<Outcome>)> noting_size(std::function<void(Result<Outcome>)> then) {
    return [this, then = std::move(then)](Result<Outcome> outcome) {
      if (outcome.ok() && outcome->result.is_large()) is_large_ = true;
      then(std::move(outcome));
    };
  }

  std::atomic<bool> is_large_{false};  // a result, so the rest of the request is long work
  const LocalNode& node_;
  const std::shared_ptr<net::Reply> reply_;
  const std::shared_ptr<std::atomic<bool>> is_gone_ = std::make_shared<std::atomic<bool>>(false);
};

net::Response libsql_failure(int status, std::string message, std::string code) {
  return hrana::response_of(hrana::Failure{status, {std::move(message), std::move(code)}});
}

}  // namespace

bool is_for_libsql(const net::Request& request) { return hrana::form_at(request.path).has_value(); }

net::Response libsql_unauthorized() {
  return libsql_failure(401, "the token must be user:password of a user who may query",
                        "UNAUTHORIZED");
}

void libsql(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  if (!request.headers->values("X-Turso-Encryption-Key").empty()) {
    return reply->send(libsql_failure(
        400, "this server does not encrypt its data with a client's key", "PROTO_ERROR"));
  }
  const Status serves = node.is_open() ? node.cluster()->takes_writes()
                                       : Status(Code::kUnavailable, "store not open");
  if (!serves.ok()) return reply->send(libsql_failure(503, serves.text(), "SERVER_UNAVAILABLE"));
  const auto body = std::make_shared<Bytes>(std::move(request.body));
  node.users().may_write(request, [&node, reply, body, user = node.users().user_of(request),
                                   form = *hrana::form_at(request.path)](bool may_write) {
    reply->post([&node, reply, body, user, form, may_write] {
      hrana::answer(std::make_shared<ClusterDatabase>(node, reply),
                    {user, may_write, node.options().copies}, std::move(*body), form,
                    [reply](net::Response response) { reply->send(std::move(response)); });
    });
  });
}

void libsql_probe(LocalNode& node, net::Request, std::shared_ptr<net::Reply> reply) {
  reply->send(node.is_open() ? net::Response::bare(200) : not_open_yet());
}

}  // namespace rqlite::http
