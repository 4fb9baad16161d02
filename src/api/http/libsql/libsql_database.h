#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>

#include "api/hrana/endpoint.h"
#include "api/hrana/stream.h"
#include "api/http/local_node.h"
#include "api/http/request_options.h"
#include "api/http/routing/pending_request.h"
#include "common/net/message.h"

namespace rqlite::http {

// What libSQL's routes over HTTP and over WebSocket have in common.

// The cluster, for one request or message, whose reply provides the threads.
class ClusterDatabase final : public hrana::Database {
 public:
  // `is_large`: even the request takes long to encode.
  ClusterDatabase(LocalNode& node, std::shared_ptr<net::Reply> reply, std::stop_token gone,
                  bool is_large = false)
      : node_(node), reply_(std::move(reply)), gone_(std::move(gone)), is_large_(is_large) {}

  // Makes stream() answer `request`, for which it may need the leader.
  void let_stream(const net::Request& request, execution::Level level);

  void run(Bytes request, execution::Level level, bool reads_only,
           requests::Requests::Then then) override;
  void call(transactions::Call call, transactions::Then then) override;
  void end_reads_with_client() override { ends_reads_ = gone_; }
  [[nodiscard]] Status check_size(std::size_t bytes, bool reads_only) const override;
  [[nodiscard]] std::uint64_t text_bytes_max(std::uint64_t results_bytes) const override;
  bool stream(hrana::CursorRead read) override;
  [[nodiscard]] std::optional<bool> first_foreign_keys() const override;
  void post(std::move_only_function<void()> work) override;

 private:
  template <typename Outcome>
  std::function<void(Result<Outcome>)> noting_size(std::function<void(Result<Outcome>)> then);

  LocalNode& node_;
  const std::shared_ptr<net::Reply> reply_;
  const std::stop_token gone_;
  std::stop_token ends_reads_;  // `gone_`, once no write follows
  std::atomic<bool> is_large_;  // the request or a result, so the rest is long work

  // Set by let_stream().
  std::optional<execution::Level> stream_level_;
  OnRejected on_rejected_;  // of a cursor that this node reads at once
  Pending to_route_;        // a copy of the request of any other cursor
};

// Why this node runs no statements of libSQL's clients now; ok if it does.
Status serves_libsql(const LocalNode& node);
// An error if the client asks for a feature that this server lacks.
Status check_libsql_headers(const net::Headers& headers);
// The client of `request`, if it may write. Precondition: the node is open.
hrana::Client libsql_client(LocalNode& node, const net::Request& request,
                            const hrana::Endpoint& endpoint);

}  // namespace rqlite::http
