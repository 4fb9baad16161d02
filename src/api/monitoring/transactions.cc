#include <fmt/format.h>

#include <array>
#include <utility>

#include "api/monitoring/subsystems.h"
#include "common/base/duration.h"

namespace rqlite::monitoring {
namespace {

// The transactions that have ended, by the name of their outcome.
std::array<std::pair<std::string_view, std::uint64_t>, 5> endings_in(
    const transactions::Host::Report& report) {
  return {{{"committed", report.committed},
           {"rolled_back", report.rolled_back},
           {"conflict", report.conflicts},
           {"aborted", report.aborted},
           {"unknown", report.unknown}}};
}

}  // namespace

JsonTree transactions_status(const transactions::Host::Report& report, std::uint64_t kept_bytes) {
  JsonTree tree;
  tree["open"] = report.open;
  tree["oldest"] = format_duration(report.oldest);
  tree["held_bytes"] = report.held_bytes;
  tree["kept_bytes"] = kept_bytes;
  tree["waits"] = report.waits;
  for (const auto& [name, count] : endings_in(report)) tree["ended"][name] = count;
  return tree;
}

void add_transaction_metrics(MetricsText& text, const transactions::Host::Report& report,
                             std::uint64_t kept_bytes) {
  text.gauge("rqlite_transactions_open", "Multi-request transactions that are open on this node.",
             report.open);
  text.gauge("rqlite_transactions_oldest_seconds", "Age of the oldest open transaction.",
             report.oldest);
  text.gauge("rqlite_transactions_held_bytes",
             "Size of the memory and temporary files that open transactions hold.",
             report.held_bytes);
  text.gauge("rqlite_transactions_kept_bytes",
             "Memory for overwritten pages that open transactions still need.", kept_bytes);
  text.counter("rqlite_transactions_waits_total",
               "Times that a transaction waited for an advisory lock.", report.waits);
  text.counter("rqlite_transactions_ended_total",
               "Transactions that have ended, by their outcome.");
  for (const auto& [name, count] : endings_in(report)) {
    text.sample(count, fmt::format("outcome=\"{}\"", name));
  }
}

}  // namespace rqlite::monitoring
