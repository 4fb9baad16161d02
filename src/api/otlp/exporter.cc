#include "api/otlp/exporter.h"

#include <utility>

#include "common/base/duration.h"
#include "common/base/log.h"

namespace rqlite::otlp {
namespace {

constexpr std::chrono::seconds kTimeout{10};

curl::Client::Options client_options(const Exporter::Options& options) {
  curl::Client::Options client = options.tls;
  client.uses_proxies = options.uses_tls;  // HTTP/2 gets through a proxy only inside of TLS
  client.speaks_http2 = true;
  return client;
}

}  // namespace

Exporter::Exporter(Options options, Source source, const Clock& clock)
    : options_(std::move(options)),
      source_(std::move(source)),
      clock_(clock),
      client_(client_options(options_)),
      pause_(clock) {
  log("otlp-metrics", "sending metrics to {} every {}", options_.endpoint,
      format_duration(options_.interval));
  thread_ = Thread("otlp", [this] { run(); });
}

void Exporter::run() {
  while (pause_.sleep(options_.interval)) {
    const Status sent = send(client_, source_(), kTimeout);
    if (!pause_.is_stopped()) note(sent);  // else stop() may have interrupted it
  }
}

void Exporter::end_thread() {
  pause_.stop();
  client_.cancel();
  thread_.join();
}

void Exporter::stop() {
  end_thread();
  last_ = source_();
}

void Exporter::send_last() {
  curl::Client client(client_options(options_));  // the other one is cancelled for good
  note(send(client, last_, options_.last_timeout));
}

Status Exporter::send(curl::Client& client, const CounterMaps& maps,
                      std::chrono::nanoseconds timeout) {
  const std::string& endpoint = options_.endpoint;
  curl::Request request =
      export_request(endpoint.starts_with(':') ? "localhost" + endpoint : endpoint,
                     options_.uses_tls, metrics_of(maps), options_.sender, clock_.wall_now());
  request.timeout = timeout;
  request.headers.insert(request.headers.end(), options_.headers.begin(), options_.headers.end());
  const Result<curl::Response> response = client.send(request);
  return response.ok() ? outcome_of(*response) : response.error();
}

Exporter::Report Exporter::report() const {
  MutexLock lock(mutex_);
  return report_;
}

void Exporter::note(const Status& outcome) {
  {
    MutexLock lock(mutex_);
    if (outcome.ok()) {
      report_.exports++;
      report_.last_success = clock_.wall_now();
    } else {
      report_.errors++;
      report_.last_error = outcome.text();
      report_.last_error_at = clock_.wall_now();
    }
  }
  if (outcome.ok() != is_failing_) return;
  is_failing_ = !outcome.ok();
  if (is_failing_) {
    log("otlp-metrics", "cannot send metrics to {}: {}", options_.endpoint, outcome.text());
  } else {
    log("otlp-metrics", "{} receives metrics again", options_.endpoint);
  }
}

}  // namespace rqlite::otlp
