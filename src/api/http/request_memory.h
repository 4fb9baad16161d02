#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "api/results/results_json.h"
#include "common/base/memory_budget.h"
#include "common/base/status.h"
#include "common/net/message.h"
#include "storage/command/result.h"

namespace rqlite::http {

// Admits requests by the memory that they take (request_cost.h). A request that is refused has not
// reached the log, so it cannot exhaust the memory of every member, at every start.
//
// Thread-safe.
class RequestMemory {
 public:
  // The budget counts bytes of bodies, values and responses, each of which is in memory about so
  // many times.
  static constexpr std::size_t kCopies = 4;

  struct Options {
    MemoryBudget* budget = nullptr;                  // for all requests together; null: no limit
    std::uint64_t bytes_max = UINT64_MAX;            // for one that is alone
    bool counts_untouched = false;                   // as in base/memory_limit.h
    std::uint64_t (*allocatable_bytes)() = nullptr;  // likewise; null: no limit
  };
  explicit RequestMemory(Options options) : options_(options) {}

  [[nodiscard]] const Options& options() const { return options_; }

  // kTooLarge, with the limit, if a request that takes `bytes` would not even fit alone.
  [[nodiscard]] Status check(std::uint64_t bytes) const;

  // What a response may take beside all that is held now, such as responses that their clients
  // have not read yet. There is always enough for a small one.
  [[nodiscard]] std::uint64_t bytes_left() const;

  // Makes the request hold `bytes` until its response begins: replaces `reply` by one that releases
  // them. `counted`: what the budget counts for the request already. Fails as check() does, or with
  // kFull if others have the memory.
  Status admit(std::uint64_t bytes, std::size_t counted, std::shared_ptr<net::Reply>& reply) const;
  // The same for a small body that the server has not counted, because it came compressed or as a
  // WebSocket's message. It does nothing for a large one, which admit() counts.
  Status admit_small_body(std::size_t bytes, std::shared_ptr<net::Reply>& reply) const;

 private:
  const Options options_;
};

// Formats results that are all in memory. Returns nullopt if they and their text would take more
// than `bytes_max`. `keeps_results`: see ResultsJson::keep_results().
std::optional<Bytes> format_if_it_fits(std::uint64_t bytes_max, results::ResultFormat format,
                                       const command::RequestResult& result,
                                       const results::ResultsJson::Envelope& envelope,
                                       bool keeps_results = false);
// The error in place of such results, which says that the request has run.
std::string why_no_results(const command::RequestResult& result);

// Formats the results of a write, or that error.
Bytes format_within(std::uint64_t bytes_max, results::ResultFormat format,
                    const command::RequestResult& result, results::ResultsJson::Envelope envelope);

}  // namespace rqlite::http
