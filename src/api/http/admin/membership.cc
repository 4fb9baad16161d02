#include "api/http/admin/membership.h"

#include <chrono>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "api/http/admin/member_commands.h"
#include "api/http/request_options.h"
#include "cluster/port/cluster.h"
#include "common/base/duration.h"
#include "common/base/mutex.h"
#include "common/json/json.h"
#include "common/json/json_tree.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::http {

using json::JsonTree;

namespace {

using namespace std::chrono_literals;

using Nodes = std::map<std::string, JsonTree>;  // by node id

// A member as clients see it: its entry in the membership and, if it answered, its own report.
JsonTree describe(const replica::Membership::Entry& entry, bool leads,
                  const Result<peer::NodeMeta>& meta, std::chrono::nanoseconds took) {
  JsonTree node = JsonTree::record();
  node["id"] = entry.member.node_id;
  if (meta.ok()) node["api_addr"] = meta->api_url;
  node["addr"] = entry.member.raft_address;
  node["version"] = meta.ok() ? meta->version : "";
  node["voter"] = entry.votes;
  node["reachable"] = meta.ok();
  node["leader"] = meta.ok() && leads;
  if (!meta.ok()) {
    node["error"] = meta.error().text();
    return node;
  }
  node["level"] = meta->level;
  node["time"] = std::chrono::duration<double>(took).count();
  node["time_s"] = format_duration(took);
  return node;
}

// Asks all members at once, and calls `then` when each has answered or timed out.
class Roll : public std::enable_shared_from_this<Roll> {
 public:
  using Then = std::function<void(Nodes)>;
  Roll(replica::Membership membership, raft::RaftId leader, Then then)
      : membership_(std::move(membership)),
        leader_(leader),
        then_(std::move(then)),
        left_(membership_.entries().size()) {}

  void call(LocalNode& node, std::chrono::nanoseconds timeout) {
    port::Cluster& cluster = *node.cluster();
    if (membership_.entries().empty()) return then_({});
    for (const auto& member : membership_.entries()) {
      const raft::RaftId id = member.first;
      const replica::Membership::Entry& entry = member.second;
      const TimePoint began = std::chrono::steady_clock::now();
      if (id == node.member().raft_id()) {
        cluster.counters().meta_local++;
        const LocalNode::Identity& self = node.options().identity;
        Result<peer::NodeMeta> own =
            peer::NodeMeta{self.api_url, self.version, {}, cluster.options().release.level_max};
        const auto took = std::chrono::steady_clock::now() - began;
        if (took > timeout) own = late();
        answered(id, own, took);
        continue;
      }
      cluster.ask_meta(
          entry.member.raft_address, timeout,
          [roll = shared_from_this(), id, began](const Result<peer::NodeMeta>& meta) {
            const bool timed_out = !meta.ok() && meta.error().code() == Code::kDeadline;
            roll->answered(id, timed_out ? late() : meta, std::chrono::steady_clock::now() - began);
          });
    }
  }

 private:
  static Result<peer::NodeMeta> late() {
    return Status(Code::kDeadline, "timeout waiting for node to respond");
  }

  void answered(raft::RaftId id, const Result<peer::NodeMeta>& meta,
                std::chrono::nanoseconds took) {
    const replica::Membership::Entry& entry = *membership_.find(id);
    JsonTree node = describe(entry, id == leader_, meta, took);
    Nodes nodes;
    {
      MutexLock lock(mutex_);
      nodes_[entry.member.node_id] = std::move(node);
      if (--left_ > 0) return;
      nodes = std::move(nodes_);
    }
    then_(std::move(nodes));
  }

  const replica::Membership membership_;
  const raft::RaftId leader_;
  const Then then_;
  Mutex mutex_;
  std::size_t left_ GUARDED_BY(mutex_);
  Nodes nodes_ GUARDED_BY(mutex_);
};

}  // namespace

void nodes(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  if (!node.is_open()) {
    return reply->send(net::Response::text(503, "store nodes: store not open"));
  }
  const net::Parameters& parameters = request.parameters;
  const raft::RaftId leader = node.member().leader_id();
  const replica::Membership members = node.member().membership();
  const bool all = parameters.has("nonvoters");
  auto then = [reply = std::move(reply), pretty = parameters.has("pretty"),
               list = parameters.text("ver", "") == "2"](Nodes nodes) {
    JsonTree tree;
    if (list) {
      std::vector<JsonTree> in_order;
      for (auto& [id, each] : nodes) in_order.push_back(std::move(each));
      tree["nodes"] = JsonTree::array(std::move(in_order));
    } else {
      for (auto& [id, each] : nodes) tree[id] = std::move(each);
    }
    reply->send(json_response(tree.to_json(), pretty));
  };
  std::make_shared<Roll>(all ? members : members.voting(), leader, std::move(then))
      ->call(node, parameters.duration("timeout", kDefaultTimeout));
}

void show_leader(LocalNode& node, const net::Request& request, std::shared_ptr<net::Reply> reply) {
  const auto none = [&reply] { reply->send(json_failure(503, "leader not found")); };
  if (!node.is_open()) return none();
  const raft::RaftId leader = node.member().leader_id();
  const replica::Membership members = node.member().membership();
  if (!members.contains(leader)) return none();
  const net::Parameters& parameters = request.parameters;
  auto then = [reply, pretty = parameters.has("pretty")](const Nodes& nodes) {
    reply->send(json_response(nodes.begin()->second.to_json(), pretty));
  };
  std::make_shared<Roll>(members.only(leader), leader, std::move(then))
      ->call(node, parameters.duration("timeout", kDefaultTimeout));
}

}  // namespace rqlite::http
