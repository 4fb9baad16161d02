#include "tools/bench/load.h"

#include <deque>
#include <utility>

#include "common/base/mutex.h"
#include "common/net/client.h"
#include "tools/bench/request.h"

namespace rqlite::bench {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kResponseBytesMax = 1 << 30;

TimePoint now() { return std::chrono::steady_clock::now(); }

class Run {
 public:
  Run(const Load& load, const std::atomic<bool>& interrupted, const Progress& progress);

  Result<Measurement> measure() EXCLUDES(mutex_);

 private:
  // One thread with its share of the connections.
  struct Worker {
    explicit Worker(net::Client::Options options) : client(std::move(options)) {}

    Latencies latencies;  // touched only by the client's thread while that runs
    net::Client client;
  };

  void send_next(Worker& worker) EXCLUDES(mutex_);
  void on_response(Worker& worker, Nanos latency, net::CallResult result) EXCLUDES(mutex_);
  // Ends one connection's work; an error ends the whole run.
  void end_connection(const Status& status) EXCLUDES(mutex_);
  void wait_for_end() EXCLUDES(mutex_);

  const Load& load_;
  const std::atomic<bool>& interrupted_;
  const Progress& progress_;
  const TimePoint start_ = now();
  const TimePoint end_ = later(start_, load_.duration);
  net::Call call_;

  std::atomic<std::int64_t> unsent_ = load_.requests;
  std::atomic<std::int64_t> completed_ = 0;
  std::atomic<bool> closing_ = false;  // what still ends was abandoned

  Mutex mutex_;
  CondVar changed_;  // working_ became 0, or failure_ was set
  std::int64_t working_ GUARDED_BY(mutex_) = load_.connections;
  Status failure_ GUARDED_BY(mutex_);

  std::deque<Worker> workers_;  // last, because their threads use the others
};

Run::Run(const Load& load, const std::atomic<bool>& interrupted, const Progress& progress)
    : load_(load), interrupted_(interrupted), progress_(progress) {
  call_.address = load.address;
  call_.method = "POST";
  call_.target = load.target;
  call_.headers = {{"Content-Type", "application/json"}};
  call_.body = load.body;
  call_.timeout = Nanos::max();  // a statement may take as long as it wants
  net::Client::Options options;
  options.idle_connections_max = static_cast<std::size_t>(load.connections);
  for (std::int64_t i = 1; i <= load.threads; i++) {
    options.thread_name = "load-" + std::to_string(i);
    workers_.emplace_back(options);
  }
}

Result<Measurement> Run::measure() {
  for (std::int64_t i = 0; i < load_.connections; i++) {
    send_next(workers_[static_cast<std::size_t>(i % load_.threads)]);
  }
  wait_for_end();
  Measurement measured;
  measured.duration = now() - start_;
  closing_ = true;
  for (Worker& worker : workers_) {
    worker.client.close();
    measured.latencies.add(worker.latencies);
  }
  if (load_.connections == 1) measured.duration = measured.latencies.sum();
  MutexLock lock(mutex_);
  if (!failure_.ok()) return failure_;
  return measured;
}

void Run::send_next(Worker& worker) {
  const TimePoint sent = now();
  if (interrupted_ || sent >= end_ || unsent_.fetch_sub(1) <= 0) return end_connection({});
  worker.client.fetch(call_, kResponseBytesMax, [this, &worker, sent](net::CallResult result) {
    on_response(worker, now() - sent, std::move(result));
  });
}

void Run::on_response(Worker& worker, Nanos latency, net::CallResult result) {
  if (closing_) return;
  if (!result.response.ok()) {
    return end_connection(result.response.error().with_context("Post \"http://" + load_.address +
                                                               load_.target + "\""));
  }
  net::ClientResponse& response = *result.response;
  const Status checked = check_response(response.status, std::move(response.body), load_.is_queued);
  if (!checked.ok()) return end_connection(checked);
  worker.latencies.add(latency);
  const std::int64_t completed = ++completed_;
  if (progress_) progress_(completed, latency);
  send_next(worker);
}

void Run::end_connection(const Status& status) {
  MutexLock lock(mutex_);
  working_--;
  if (failure_.ok()) failure_ = status;
  if (working_ == 0 || !failure_.ok()) changed_.notify_all();
}

void Run::wait_for_end() {
  // A signal handler can set `interrupted_` but not notify.
  constexpr auto kBetweenLooks = 50ms;
  MutexLock lock(mutex_);
  while (working_ > 0 && failure_.ok() && !interrupted_) {
    changed_.wait_until(mutex_, now() + kBetweenLooks);
  }
}

}  // namespace

Result<Measurement> run_load(const Load& load, const std::atomic<bool>& interrupted,
                             const Progress& progress) {
  return Run(load, interrupted, progress).measure();
}

}  // namespace rqlite::bench
