#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "common/base/result.h"
#include "storage/command/command.h"
#include "storage/execution/request_runner.h"
#include "storage/execution/writer.h"

namespace rqlite::execution {

// Runs a request before it is proposed, and undoes it. So the leader can decide, once, what
// only its own clock or disk can tell. Other writes may come between the preflight and the entry.
//
// Threads: that which applies entries, between two batches.
class Preflight {
 public:
  // `writer` is one from Writer::for_preflights(), and must outlive *this.
  explicit Preflight(Writer& writer) : writer_(writer), runner_(writer, Purpose::kTrial) {}

  // Returns how many statements ran before `expired` returned true or `at_most` was over; nullopt:
  // all. `expired` is called before each statement and periodically while it runs. kInvalid: no dry
  // run is possible, because the request controls transactions itself or cannot run in one.
  // kDeadline: it is already too late.
  Result<std::optional<std::uint64_t>> count_in_time(BytesView request,
                                                     const command::Header& header,
                                                     const std::function<bool()>& expired,
                                                     Nanos at_most = Nanos::max());

  // Whether a statement of the request has a loop or a trigger, as SQLite compiles it, or does not
  // compile yet. All other statements change one row at most.
  enum class Loops { kOfWrites, kAll };
  bool has_loop(BytesView request, const command::Header& header, Loops loops);
  // Is called while the request's changes are on the disk, with the bytes by which the next
  // checkpoint would extend the main file. Returns how many are to spare; nullopt: too few are
  // free.
  using SpareBytes = std::function<std::optional<std::uint64_t>(std::uint64_t growth)>;
  // Returns kDiskFull if the disk has no space for the request's changes, and kTooLarge if it
  // exceeds another limit of the header's budget; kDeadline if it exceeds its first steps. Returns
  // ok if it fits, and as soon as `cancelled` returns true. If only the budget's worst cases for
  // pages are too large, it replaces them with what it has measured.
  Status check_fit(BytesView request, command::Header& header,
                   const std::function<bool()>& cancelled, const SpareBytes& spare_bytes);
  // The same, but only `spare_bytes` judges the disk space. The header gets a budget with which
  // the request just passes, plus the spare bytes. Only for an entry without other requests.
  Status measure(BytesView request, command::Header& header, const std::function<bool()>& cancelled,
                 const SpareBytes& spare_bytes);

 private:
  struct Run {
    command::RequestResult result;
    Status trouble;                  // an error of this node
    std::uint64_t bytes_before = 0;  // of the database
    bool timed_out = false;
    bool must_run_alone = false;
  };
  enum class Mode : std::uint8_t { kInTransaction, kAlone };

  Status check_once(BytesView request, const command::Header& header,
                    const std::function<bool()>& cancelled, const SpareBytes& spare_bytes);
  // Runs the request, calls `inspect`, and undoes all. Returns the error of `inspect`, or of
  // undoing.
  Status run(BytesView request, const command::Header& header, const std::function<bool()>& expired,
             Nanos at_most, Mode mode, const std::function<Status(const Run&)>& inspect);
  // Precondition: the request has run, and did not time out.
  Status fit_of(const Run& run, const SpareBytes& spare_bytes);

  Writer& writer_;
  RequestRunner runner_;
  bool has_failed_by_estimate_ = false;
  // Of the last request that has fit: the meter's count, and the space that it left.
  std::uint64_t counted_bytes_ = 0;
  std::uint64_t spare_bytes_ = 0;
};

}  // namespace rqlite::execution
