// DELETE /db/history.
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "api/http/history/history.h"
#include "api/http/history/history_job.h"
#include "api/http/queue/queue_owner.h"
#include "api/http/request_options.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "common/json/json_tree.h"
#include "common/json/json_view.h"
#include "services/queue/write_queue.h"
#include "storage/replica/data_directory.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::http {
namespace {

// The erasure needs a snapshot, which long reads can delay.
constexpr Nanos kErasureWaitMax = std::chrono::seconds(30);
constexpr Nanos kErasurePollInterval = std::chrono::milliseconds(10);
// A member responds from its memory.
constexpr Nanos kLetterCountTimeout = std::chrono::seconds(2);

// An erasure whose entry the leader has applied.
struct AppliedErasure {
  LocalNode& node;
  std::shared_ptr<net::Reply> reply;
  // The number of dead letters of each other member. They are writes that the cluster has accepted
  // and not stored, so only a user may discard them.
  json::JsonTree dead_letters;
  std::uint64_t index = 0;
  TimePoint deadline = {};
};

json::JsonTree letter_counts(const NodeResponses& queues) {
  json::JsonTree counts;
  for (const auto& [id, queue] : queues) {
    const Result<json::JsonView> state = json::JsonView::parse(queue.ok() ? *queue : BytesView());
    const std::optional<std::uint64_t> count =
        state.ok() ? to_number((*state)["dead_letters"].json()) : std::nullopt;
    counts[id] = count ? json::JsonTree(*count) : json::JsonTree::null();
  }
  return counts;
}

// On the connection's thread.
void answer_when_erased(const std::shared_ptr<AppliedErasure>& erasure) {
  LocalNode& node = erasure->node;
  net::Reply& reply = *erasure->reply;
  const history::Recorder::Report report = node.history().recorder().report();
  if (!report.deletion.ok()) {
    return reply.send(net::Response::text(500, "cannot delete history: " + report.deletion.text()));
  }
  const Status state = node.history().erasure_state(report);
  const bool is_late = node.clock().now() >= erasure->deadline;
  if (!state.ok() && is_late) {
    return reply.send(
        net::Response::text(500, "the erasure goes on, and waits for " + state.text()));
  }
  if (!state.ok() || (!report.is_recording && report.retention > Nanos(0) && !is_late)) {
    return reply.send_after(kErasurePollInterval, [erasure] {
      answer_when_erased(erasure);
      return std::optional<net::Response>();
    });
  }
  json::JsonTree tree = json::JsonTree::record();
  tree["raft_index"] = erasure->index;
  tree["recording"] = report.is_recording;
  erasure->dead_letters[node.member().node_id()] = node.queue()->report().dead_letters;
  tree["dead_letters"] = erasure->dead_letters;
  reply.send(net::Response::json(tree.to_json()));
}

void propose_erasure(std::shared_ptr<AppliedErasure> erasure) {
  LocalNode& node = erasure->node;
  node.directory().erase_history(replica::on_outcome(
      [&node, erasure = std::move(erasure)](const Result<replica::Applied>& entry) {
        if (!entry.ok()) return erasure->reply->send(history_failure(entry.error()));
        erasure->index = entry->index.value();
        erasure->deadline = node.clock().now() + kErasureWaitMax;
        node.history().sweep(
            [erasure] { erasure->reply->post([erasure] { answer_when_erased(erasure); }); });
      }));
}

void erase_history_here(LocalNode& node, net::Request& request,
                        const std::shared_ptr<net::Reply>& reply, const Attempt&) {
  log("http", "{} asks to erase the history", node.users().describe(request));
  // The client's credentials are valid only during this call, so the members are asked first.
  net::Request for_queue = request;
  for_queue.method = "GET";
  for_queue.path = "/db/queue";
  ask_other_nodes(
      node, for_queue, "", kLetterCountTimeout, [&node, reply](const NodeResponses& queues) {
        propose_erasure(std::make_shared<AppliedErasure>(node, reply, letter_counts(queues)));
      });
}

bool refuses_erasure(LocalNode&, net::Request& request, net::Reply& reply) {
  if (!request.body.empty()) {
    return refuse_with(net::Response::text(400, "an erasure has no body: it deletes all history"),
                       reply);
  }
  return false;
}

}  // namespace

Operation erase_history_operation() {
  return history_operation(erase_history_here, refuses_erasure);
}

}  // namespace rqlite::http
