#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/clock.h"
#include "fakes/fake_clock.h"
#include "fakes/sim_file_system.h"
#include "queue/writer_model.h"
#include "services/jobs/schedule.h"
#include "services/queue/write_queue.h"
#include "storage/dedup/client_sessions.h"

namespace rqlite::queue {

// Times that users have waited. Its methods return seconds.
class Waits {
 public:
  void add(Nanos wait) { all_.push_back(wait); }
  // Infinite if nobody has finished waiting.
  [[nodiscard]] double quantile(double share) const;
  [[nodiscard]] double median() const { return quantile(0.5); }
  [[nodiscard]] double longest() const { return quantile(1); }

 private:
  std::vector<Nanos> all_;
};

// A real write queue with default limits and its spool, in front of a WriterModel, and the users of
// both. It runs in simulated time, on the caller's thread.
class PacedNode final : private WriterModel::World {
 public:
  // Connections that each send their next request when the last one is answered.
  struct Senders {
    int connections = 1;
    std::size_t rows = 1;   // in a request, of 100 bytes each
    Nanos every{0};         // at most so often on each connection
    Nanos takes{0};         // beyond the time for the rows
    std::string user = {};  // a limited one, which all connections share
    int requests_max = INT32_MAX;
    bool are_letters = false;  // of one resend, which offers each as a connection would
  };
  // What users have seen during one call of run().
  struct Figures {
    struct OfSenders {
      Waits waits;                 // for an acknowledgement, also those that have not ended
      double rows_per_second = 0;  // that were accepted
      int refused = 0;
    };
    std::vector<OfSenders> senders;  // in the order of add()
    double rows_per_second = 0;      // that have become visible
    std::size_t batches_max = 0;     // in flight
    Waits ages;  // of the newest visible row, as a reader finds it at any moment
    Waits plain_writes;
    double work_max = 0;  // seconds of it that were accepted and not visible
  };

  explicit PacedNode(WriterModel::Options options = {});

  void add(const Senders& senders);
  // From now on, a client sends a plain write so long after its last one was answered.
  void write_plain_every(Nanos pause, bool is_of_other_node = false) {
    plain_pause_ = pause;
    is_plain_remote_ = is_of_other_node;
  }
  // Proposes one write that is not queued.
  void maintain(Nanos takes);
  // From now on, a job deletes the rows that have been visible for 3 s, `limit` in each run.
  void expire(std::size_t limit);
  [[nodiscard]] std::size_t expired_rows() const { return expired_rows_; }
  void set_leader(WriterModel::Leader leader) { writer_.set_leader(leader); }

  // Ends after the first step of the writer beyond `time`.
  Figures run(Nanos time);

 private:
  struct Connection {
    std::size_t senders = 0;  // its position in senders_
    TimePoint next_at;
    std::optional<TimePoint> waits_since = std::nullopt;
  };
  struct Accepted {
    WriterModel::Work work;
    TimePoint at;
  };

  void pass(Nanos time) override;
  [[nodiscard]] WriterModel::Work work_of(std::uint64_t number) const override;
  void on_visible(std::uint64_t number) override;

  // The users' and the queue's work of one millisecond.
  void tick();
  void send(Connection& connection);
  void write_plain();
  void run_job();

  FakeClock clock_;
  SimFileSystem files_;
  dedup::ClientSessions sessions_;
  WriterModel writer_;
  TimePoint tick_at_;
  Figures figures_;

  std::vector<Senders> senders_;
  std::vector<Bytes> requests_;  // what each of them sends
  std::deque<Connection> connections_;
  std::uint64_t first_number_ = 0;
  std::vector<Accepted> accepted_;
  std::size_t visible_ = 0;  // of these
  Nanos invisible_work_{0};

  std::optional<Nanos> plain_pause_;
  bool is_plain_remote_ = false;
  TimePoint plain_at_;  // of the next plain write
  std::optional<TimePoint> plain_waits_since_;

  jobs::Schedule schedule_{clock_};
  std::size_t job_limit_ = 0;
  bool job_runs_ = false;
  std::deque<std::pair<TimePoint, std::size_t>> fresh_rows_;  // by the time of their commit
  std::size_t expired_rows_ = 0;                              // that are not deleted yet

  std::unique_ptr<WriteQueue> queue_;  // the last member, because its end calls the users
};

}  // namespace rqlite::queue
