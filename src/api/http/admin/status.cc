#include "api/http/admin/status.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "api/http/queue/queue_state.h"
#include "api/http/request_options.h"
#include "api/monitoring/subsystems.h"
#include "common/base/duration.h"
#include "common/base/pause.h"
#include "common/base/secrets.h"
#include "common/json/dates.h"
#include "services/transactions/transactions.h"
#include "services/watch/service.h"

namespace rqlite::http {

using json::JsonTree;

namespace {

net::Response status_response(LocalNode& node, const net::Parameters& parameters) {
  JsonTree tree;
  replica::Store* store = node.store();
  if (store == nullptr) {
    tree["store"]["open"] = false;
  } else {
    monitoring::add_store_status(tree, *store, node.disk().last());
    monitoring::add_cluster_status(tree, *node.cluster());
    tree["store"]["scrub"] = monitoring::scrub_status(store->report().damage, node.scrubber());
    tree["http"]["queue"]["_default"] =
        monitoring::queue_status(shown_report(node), node.queue()->limits());
    tree["transactions"] = monitoring::transactions_status(node.transactions().host().report(),
                                                           node.database().past_bytes());
  }
  if (const auto at = node.last_backup()) tree["last_backup_time"] = json::date_of_time(*at);
  if (const auto writers = node.activity().writers(); !writers.empty()) {
    tree["http"]["writers"] = monitoring::counts_of(writers, "client", "requests");
  }
  node.options().components.add_to(tree);
  const std::string_view key = parameters.text("key", "");
  if (!key.empty()) {
    return net::Response::json(without_secrets(tree.at(key).to_json(JsonTree::Records::kSorted)));
  }
  return json_response(without_secrets(tree.to_json()), parameters.has("pretty"));
}

// The line of /readyz for what this node knows without asking another; empty if it is ready.
std::string why_not_ready(LocalNode& node) {
  replica::Store* store = node.store();
  if (store == nullptr) return "[+]leader does not exist";
  const std::string line = "[+]leader ok\n[+]store not ready";
  if (!store->member().leader()) {
    // A new member learns who leads only from the members in its first snapshot.
    if (node.cluster()->report().snapshots_in.running) {
      return line + ": this node is downloading the database from the leader";
    }
    const std::string why = node.cluster()->why_no_leader();
    return "[+]leader does not exist" + (why.empty() ? "" : ": " + why);
  }
  if (const Status takes = node.cluster()->takes_writes(); !takes.ok())
    return line + ": " + takes.text();
  if (const replica::Store::Applying stuck = store->stuck_request()) {
    return fmt::format("{}: request {} has run for {}", line, stuck->name(),
                       format_duration(std::chrono::floor<std::chrono::seconds>(stuck->time)));
  }
  if (const Status data = store->member().has_data(); !data.ok()) return line + ": " + data.text();
  return store->member().is_ready() ? "" : line;
}

Bytes metrics_text(LocalNode& node, const monitoring::Matches& matches) {
  replica::Store* store = node.store();
  const Counters& counters = node.counters();
  monitoring::MetricsText text;
  node.options().components.add_to(text);
  if (node.shown_cluster() != nullptr) {
    monitoring::add_cluster_metrics(text, *node.shown_cluster(), store, matches);
  }
  text.gauge("rqlite_store_ready", "1 if this node is ready to serve requests.",
             why_not_ready(node).empty() ? 1 : 0);
  if (store != nullptr) {
    monitoring::add_store_metrics(text, *store);
    text.histogram("rqlite_write_seconds",
                   "Latency of a plain write, from its arrival until this node applied it.",
                   counters.write_seconds.read());
    text.histogram("rqlite_read_seconds",
                   "Latency of a read, from its arrival until this node sent its last row.",
                   counters.read_seconds.read());
    monitoring::add_disk_metrics(text, node.disk().last());
    monitoring::add_queue_metrics(text, *node.queue());
    monitoring::add_transaction_metrics(text, node.transactions().host().report(),
                                        node.database().past_bytes());
    monitoring::add_watch_metrics(text, node.live_queries().report());
    counters.add_tool_metrics(text);
  }
  return std::move(text).take();
}

// Reads what only other threads can know, and calls `then` on one of them. Both the disk and the
// Raft thread, which syncs the log, may hang. Precondition: the node is open.
void refresh_figures(LocalNode& node, bool with_details,
                     std::function<void(const monitoring::Matches&)> then) {
  node.disk().refresh(with_details, [store = node.store(), then = std::move(then)] {
    if (!store->member().is_leader()) return then(std::nullopt);
    // Only the Raft thread knows how far the other logs match.
    std::vector<raft::RaftId> members;
    const replica::Membership membership = store->member().membership();
    for (const auto& [id, entry] : membership.entries()) members.push_back(id);
    store->consensus().matches(std::move(members), then);
  });
}

// Responds after refresh_figures(), or without them if that takes too long.
void send_with_figures(LocalNode& node, std::shared_ptr<net::Reply> reply,
                       std::function<net::Response(const monitoring::Matches&)> make) {
  reply->send_after(monitoring::DiskMeter::kPatience, [make] { return make(std::nullopt); });
  refresh_figures(node, /*with_details=*/false,
                  [reply = std::move(reply), make = std::move(make)](const auto& matches) {
                    reply->post([reply, make, matches] { reply->send(make(matches)); });
                  });
}

net::Response metrics_response(Bytes text) {
  return {200, "text/plain; version=0.0.4; charset=utf-8", {}, std::move(text)};
}

using namespace std::chrono_literals;

constexpr const char* kSyncTimedOut = "timeout waiting for commit index";

net::Response lines(int status, std::string text) {
  return {status, net::kTextType, {}, std::move(text)};
}

// Answers with the outcome of the node's own `SELECT 1`.
class ReadinessSink final : public execution::QuerySink {
 public:
  ReadinessSink(std::shared_ptr<net::Reply> reply, bool sync)
      : reply_(std::move(reply)), sync_(sync) {}

  void columns(std::vector<std::string>, std::vector<std::string>) override {}
  void begin(bool) override { began_ = true; }
  bool row(std::span<const sqlite::ValueView>) override { return true; }
  void done(double) override {}
  void failed(std::string error, sqlite::ErrorCodes /*codes*/) override {
    error_ = std::move(error);
  }
  void finished(const Status& status, raft::Index) override {
    std::string text = "[+]node ok\n[+]leader ok\n[+]store ok";
    if (sync_ && !began_ && !status.ok()) {
      const bool late = status.code() == Code::kDeadline;
      return reply_->send(
          lines(503, text + "\n[+]sync " + (late ? std::string(kSyncTimedOut) : status.text())));
    }
    if (sync_) text += "\n[+]sync ok";
    if (!status.ok() || !error_.empty()) {
      const std::string& why = error_.empty() ? status.text() : error_;
      return reply_->send(lines(503, text + "\n[+]db not ok: (" + why + ", [])"));
    }
    reply_->send(lines(200, text + "\n[+]db ok"));
  }

 private:
  const std::shared_ptr<net::Reply> reply_;
  const bool sync_;
  bool began_ = false;  // the read has begun: the node has caught up
  std::string error_;
};

// Checks the store, once the leader was reached. `behind`: the leader's commit index; nullopt: this
// node leads.
void look_at_store(const net::Parameters& parameters, std::shared_ptr<net::Reply> reply,
                   LocalNode& node, std::optional<raft::Index> behind) {
  replica::Store& store = *node.store();
  const bool sync = parameters.has("sync");
  // After a crash, a follower lacks rows that it had before, until it has applied its log again.
  const bool replays =
      behind && store.database().applied_index() < std::min(*behind, node.log_end_at_open());
  if (replays && !sync) {
    return reply->send(lines(503, "[+]node ok\n[+]leader ok\n[+]store not ready"));
  }
  execution::Query query;
  command::RequestBuilder(query.request, {}).begin_statement("SELECT 1");
  query.is_probe = true;
  query.level = sync && !behind ? execution::Level::kLinearizable : execution::Level::kNone;
  query.linearizable_timeout = parameters.duration("timeout", 30s);
  query.timeout = query.linearizable_timeout;
  auto sink = std::make_unique<ReadinessSink>(reply, sync);
  if (!sync || !behind) return store.database().query(std::move(query), std::move(sink));
  const Nanos timeout = query.timeout;
  store.database().when_readable(
      *behind, timeout,
      [&store, reply, query = std::move(query),
       sink = std::move(sink)](const Status& status) mutable {
        if (!status.ok()) return sink->finished(status, {});
        reply->post([&store, query = std::move(query), sink = std::move(sink)]() mutable {
          store.database().query(std::move(query), std::move(sink));
        });
      });
}

}  // namespace

void status(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  const auto make = [&node, parameters = std::move(request.parameters)] {
    return status_response(node, parameters);
  };
  if (!node.is_open()) return reply->send(make());
  reply->send_after(monitoring::DiskMeter::kPatience, make);
  node.disk().refresh(/*with_details=*/true,
                      [reply, make] { reply->post([reply, make] { reply->send(make()); }); });
}

Bytes metrics_text(LocalNode& node) { return metrics_text(node, std::nullopt); }

void metrics(LocalNode& node, net::Request, std::shared_ptr<net::Reply> reply) {
  if (!node.is_open()) return reply->send(metrics_response(metrics_text(node)));
  send_with_figures(node, std::move(reply), [&node](const monitoring::Matches& matches) {
    return metrics_response(metrics_text(node, matches));
  });
}

namespace {

monitoring::CounterMaps counter_maps(LocalNode& node) {
  monitoring::CounterMaps maps = monitoring::counters_at_zero();
  monitoring::put(maps["http"], node.counters().read());
  monitoring::put(maps["store"], node.counters().read_store());
  if (node.queue() != nullptr) monitoring::add_queue_counts(maps, node.queue()->report());
  if (node.store() != nullptr) monitoring::add_store_counts(maps, *node.store());
  if (node.shown_cluster() != nullptr) monitoring::add_cluster_counts(maps, *node.shown_cluster());
  node.options().components.add_to(maps);
  return maps;
}

monitoring::Reading reading_of(LocalNode& node, const monitoring::Matches& matches) {
  monitoring::CounterMaps maps = counter_maps(node);
  monitoring::add_store_gauges(maps, *node.store(), node.disk().last());
  monitoring::Reading reading;
  reading.add_counters(maps);
  reading.add_metrics(metrics_text(node, matches));
  reading.add_role(monitoring::role_of(*node.store()));
  reading.add_processors(std::thread::hardware_concurrency());
  return reading;
}

}  // namespace

monitoring::CounterMaps counters_and_gauges(LocalNode& node) {
  monitoring::CounterMaps maps = counter_maps(node);
  if (node.queue() != nullptr) monitoring::add_queue_gauges(maps, node.queue()->report());
  if (replica::Store* store = node.store()) {
    monitoring::add_store_gauges(maps, *store,
                                 monitoring::read_disk_usage(*store, /*with_details=*/true));
  }
  return maps;
}

monitoring::Reading read_for_sample(LocalNode& node) {
  const Awaited<monitoring::Matches> matches;
  refresh_figures(node, /*with_details=*/true, matches.taker());
  return reading_of(node,
                    matches.wait_for(monitoring::DiskMeter::kPatience).value_or(std::nullopt));
}

void metrics_metadata(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  if (!node.is_open()) return reply->send(not_open_yet());
  send_with_figures(node, std::move(reply),
                    [&node, is_pretty = request.parameters.has("pretty")](const auto& matches) {
                      return json_response(reading_of(node, matches).metadata().to_json(),
                                           is_pretty);
                    });
}

void debug_vars(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  monitoring::DebugVars values;
  node.options().components.add_to(values);
  const std::string_view key = request.parameters.text("key", "");
  const Bytes text = monitoring::debug_vars_text(counter_maps(node), std::move(values), key);
  reply->send(net::Response::json(without_secrets(text)));
}

void profile(LocalNode&, net::Request, std::shared_ptr<net::Reply> reply) {
  reply->send(net::Response::text(404, "404 page not found"));
}

void readiness(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  if (request.parameters.has("noleader")) return reply->send(lines(200, "[+]node ok"));
  if (const std::string why = why_not_ready(node); !why.empty()) {
    return reply->send(lines(503, "[+]node ok\n" + why));
  }
  port::Cluster* cluster = node.cluster();
  const auto leader = node.member().leader();
  if (!leader) return reply->send(lines(503, "[+]node ok\n[+]leader does not exist"));
  if (leader->is_self) {
    return look_at_store(request.parameters, std::move(reply), node, std::nullopt);
  }
  const std::chrono::nanoseconds timeout = request.parameters.duration("timeout", 30s);
  cluster->ask_meta(leader->member.raft_address, timeout,
                    [reply = std::move(reply), &node, parameters = std::move(request.parameters)](
                        const Result<peer::NodeMeta>& meta) {
                      if (!meta.ok()) {
                        return reply->send(lines(
                            503, "[+]node ok\n[+]leader not contactable: " + meta.error().text()));
                      }
                      look_at_store(parameters, reply, node, meta->commit);
                    });
}

}  // namespace rqlite::http
