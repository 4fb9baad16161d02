#include "tools/bench/report.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "common/base/duration.h"
#include "common/base/json_text.h"

namespace rqlite::bench {
namespace {

constexpr std::pair<const char*, std::int64_t> kQuantiles[] = {
    {"p50", 500}, {"p90", 900}, {"p99", 990}, {"p99.9", 999}, {"max", 1000}};

double seconds(Nanos time) { return std::chrono::duration<double>(time).count(); }

double per_second(std::int64_t count, Nanos time) {
  return time == Nanos::zero() ? 0 : static_cast<double>(count) / seconds(time);
}

std::string url_of(const Options& options) { return "http://" + options.address + options.path; }

std::string json_of(const Options& options, const Measurement& measured,
                    std::optional<Nanos> drain) {
  const std::int64_t requests = measured.latencies.count();
  const double rate = per_second(requests, measured.duration);
  JsonMembers latencies;
  for (const auto& [name, per_mille] : kQuantiles) {
    const double milliseconds = seconds(measured.latencies.quantile(per_mille)) * 1000;
    latencies.add_json(name, fmt::format("{:.3f}", milliseconds));
  }
  JsonMembers members;
  members.add("target", url_of(options));
  members.add_json("connections", std::to_string(options.connections));
  members.add_json("requests", std::to_string(requests));
  members.add_json("statements", std::to_string(requests * options.copies));
  members.add_json("duration_s", fmt::format("{:.6f}", seconds(measured.duration)));
  if (drain) members.add_json("queue_wait_s", fmt::format("{:.6f}", seconds(*drain)));
  members.add_json("requests_per_s", fmt::format("{:.2f}", rate));
  members.add_json("statements_per_s",
                   fmt::format("{:.2f}", rate * static_cast<double>(options.copies)));
  members.add_json("latency_ms", latencies.to_json());
  return members.to_json() + "\n";
}

}  // namespace

std::string opening(const Options& options) {
  if (options.json) return {};
  return (options.is_queued ? "using queued write tester\n" : "") +
         ("Test target: " + url_of(options) + "\n");
}

std::string progress_line(std::int64_t completed, Nanos latest) {
  return fmt::format("{} requests completed in {}\n", completed, format_duration(latest));
}

std::string closing(const Options& options, const Measurement& measured,
                    std::optional<Nanos> drain) {
  if (options.json) return json_of(options, measured, drain);
  std::string text;
  if (drain) text = "Queued tester wait request took " + format_duration(*drain) + "\n";
  const double rate = per_second(measured.latencies.count(), measured.duration);
  text += fmt::format("Total duration: {}\nRequests/sec: {:.2f}\nStatements/sec: {:.2f}\n",
                      format_duration(measured.duration), rate,
                      rate * static_cast<double>(options.copies));
  if (!options.shows_latencies) return text;
  for (const auto& [name, per_mille] : kQuantiles) {
    // Microseconds are about as precise as the quantiles.
    const auto time =
        std::chrono::round<std::chrono::microseconds>(measured.latencies.quantile(per_mille));
    text += fmt::format("Latency {}: {}\n", name, format_duration(time));
  }
  return text;
}

std::string failure(const Options& options, std::string_view what) {
  if (!options.json) return std::string(what) + "\n";
  JsonMembers members;
  members.add("error", what);
  return members.to_json() + "\n";
}

}  // namespace rqlite::bench
