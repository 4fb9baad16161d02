#include "api/http/admin/membership.h"

#include <simdjson.h>

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "api/http/request_options.h"
#include "api/monitoring/subsystems.h"
#include "cluster/port/cluster.h"
#include "common/base/duration.h"
#include "common/base/log.h"
#include "common/base/mutex.h"
#include "common/base/text.h"
#include "common/base/text_encoding.h"
#include "common/json/json.h"
#include "common/json/json_tree.h"
#include "services/scrub/scrubber.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::http {

using json::JsonTree;

namespace {

using namespace std::chrono_literals;

// The members and their leader, as this node knows them at the start of a request.
struct Roster {
  raft::RaftId leader;  // RaftId(): none
  replica::Membership members;
};

Roster roster_of(const LocalNode& node) {
  return {.leader = node.member().leader_id(), .members = node.member().membership()};
}

bool is_member(const Roster& roster, const std::string& node_id) {
  return roster.members.find_node(node_id).has_value();
}

bool is_voter(const Roster& roster, const std::string& node_id) {
  const replica::Membership& members = roster.members;
  const std::optional<raft::RaftId> id = members.find_node(node_id);
  return id && members.find(*id)->votes;
}

bool leads(const Roster& roster, const std::string& node_id) {
  const replica::Membership::Entry* leader = roster.members.find(roster.leader);
  return leader != nullptr && leader->member.node_id == node_id;
}

// A body of another type is ignored.
bool is_json(std::string_view content_type) {
  constexpr std::string_view kJson = "application/json";
  return content_type == kJson ||
         (content_type.starts_with(kJson) &&
          (content_type[kJson.size()] == ';' || content_type[kJson.size()] == ' '));
}

// The node id in the body; empty: any node.
Result<std::string> successor_of(const net::Request& request) {
  if (!is_json(request.content_type) || request.body.empty()) return std::string();
  return read_successor(request.body);
}

net::Response done(const std::string& served_by, std::string_view content_type) {
  net::Response response = net::Response::bare(200, content_type);
  response.headers.emplace_back("X-Rqlite-Served-By", served_by);
  return response;
}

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
        Result<peer::NodeMeta> own = peer::NodeMeta{self.api_url, self.version, {}};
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

net::Response answer(bool pretty, const JsonTree& tree) {
  Bytes json = tree.to_json();
  return net::Response::json(pretty ? indent_json(json) : std::move(json));
}

}  // namespace

namespace dom = simdjson::dom;

namespace {

// Reads a string; empty if `value` is null.
bool read_id(dom::element value, std::string& to) {
  to.clear();
  if (value.is_null()) return true;
  std::string_view text;
  if (value.get_string().get(text) != simdjson::SUCCESS) return false;
  to = text;
  return true;
}

bool is_id_in_any_case(std::string_view key) {
  return key.size() == 2 && (key[0] | 0x20) == 'i' && (key[1] | 0x20) == 'd';
}

}  // namespace

Result<std::string> read_node_to_remove(Bytes body) {
  RETURN_IF_ERROR(decode_text(body));
  dom::parser parser;
  dom::object object;
  if (parser.parse(body.data(), body.size()).get_object().get(object) != simdjson::SUCCESS) {
    return invalid("not a JSON object");
  }
  std::optional<std::string> id;
  for (const auto& [key, value] : object) {
    if (key != "id" || !read_id(value, id.emplace())) return invalid("not an id alone");
  }
  return id ? Result<std::string>(*id) : invalid("no id");
}

Result<std::string> read_successor(Bytes body) {
  if (const Status status = decode_text(body); !status.ok()) {
    return status.with_context("invalid JSON");
  }
  const std::string_view text = trimmed(body, kJsonBlanks);
  if (text.empty()) return invalid("invalid JSON: EOF");
  if (text == "null") return std::string();
  const std::optional<std::size_t> end = end_of_object(text);
  if (text.front() == '{' && !end) return invalid("invalid JSON: unexpected EOF");
  dom::parser parser;
  dom::element root;
  const std::string_view first = text.substr(0, end.value_or(text.size()));
  if (const auto error = parser.parse(first.data(), first.size()).get(root)) {
    return json_error(first, simdjson::error_message(error));
  }
  dom::object object;
  if (root.get_object().get(object) != simdjson::SUCCESS) {
    return invalid("invalid JSON: not an object");
  }
  std::string id;
  for (const auto& [key, value] : object) {
    if (is_id_in_any_case(key) && !read_id(value, id)) {
      return invalid("invalid JSON: id is not a string");
    }
  }
  return id;
}

namespace {

// `context` introduces the reason of a failure.
ProxyOptions command_proxy_options(const char* context, LocalNode&, const net::Request&) {
  const auto on_failure = [context](const Status& why) {
    return net::Response::text(500, context + as_outcome(why).text());
  };
  return {.on_failure = on_failure, .redirect_type = net::kJsonType};
}

bool refuses_step_down(LocalNode&, net::Request& request, net::Reply& reply) {
  const Result<std::string> id = successor_of(request);
  return !id.ok() && refuse_with(net::Response::text(400, id.error().text()), reply);
}

// Precondition: this node leads, or there is no leader.
void step_down(LocalNode& node, const net::Request& request, std::shared_ptr<net::Reply> reply,
               const Attempt&) {
  const Result<std::string> id = successor_of(request);
  if (!node.is_open()) return reply->send(net::Response::text(503, "stepdown: store not open"));
  const Roster roster = roster_of(node);
  if (!id->empty()) {
    if (leads(roster, *id)) {
      return reply->send(
          net::Response::text(500, "stepdown: cannot step down to the current Leader"));
    }
    if (!is_member(roster, *id)) {
      return reply->send(net::Response::text(500, "stepdown: node not found in cluster"));
    }
    if (!is_voter(roster, *id)) {
      return reply->send(
          net::Response::text(500, "stepdown: cannot step down to a non-voting node"));
    }
  }
  const bool wait = request.parameters.has("wait");
  const std::string& served_by = node.served_by(request);
  if (roster.members.entries().size() > 1) {
    if (roster.leader == raft::RaftId()) return reply->send(leader_not_found(node.counters()));
    log("http", "{} asks the leader to step down{}", node.users().describe(request),
        id->empty() ? "" : " for node \"" + *id + "\"");
    node.cluster()->members().hand_over(*id, [reply, wait, served_by](const Status& status) {
      if (!wait) return;
      if (status.ok()) return reply->send(done(served_by, net::kJsonType));
      reply->send(net::Response::text(500, "stepdown: " + status.text()));
    });
    if (!wait) reply->send(done(served_by, net::kJsonType));
    return;
  }
  // This node is alone and cannot hand over, but only a client that waits is told.
  if (!wait) return reply->send(done(served_by, net::kJsonType));
  if (roster.leader == raft::RaftId()) return reply->send(leader_not_found(node.counters()));
  reply->send(net::Response::text(500, "stepdown: cannot find peer"));
}

bool refuses_removal(LocalNode&, net::Request& request, net::Reply& reply) {
  return !read_node_to_remove(request.body).ok() && refuse_with(net::Response::bare(400), reply);
}

ProxyOptions removal_proxy_options(LocalNode& node, const net::Request&) {
  return {[&node](const Status& why) { return failed_command(node, as_outcome(why)); }};
}

// The attempt fails with kNotLeader if the leader hands over because it is to be removed itself.
void remove_here(LocalNode& node, const net::Request& request, std::shared_ptr<net::Reply> reply,
                 Attempt attempt) {
  const Result<std::string> id = read_node_to_remove(request.body);
  if (!node.is_open()) return reply->send(not_open_yet());
  const bool is_known = is_member(roster_of(node), *id);
  if (is_known) log("http", "{} asks to remove node \"{}\"", node.users().describe(request), *id);
  const auto removed = [id = *id, is_known, &served_by = node.served_by(request)] {
    net::Response response = done(served_by, {});
    if (is_known) return response;
    // An unknown node counts as removed. Warn users who may have misspelled the id.
    log("http", "asked to remove a node that is not a member: \"{}\"", id);
    response.headers.emplace_back("X-Rqlite-Warning", "there is no member with this id");
    return response;
  };
  node.cluster()->members().remove(*id, [&node, reply, removed, attempt](const Status& status) {
    if (status.ok()) return reply->send(removed());
    if (attempt.on_rejected) return attempt.on_rejected(status);
    reply->send(failed_command(node, as_outcome(status)));
  });
}

void start_scrub(LocalNode& node, const net::Request& request, std::shared_ptr<net::Reply> reply,
                 const Attempt&) {
  if (!node.is_open()) return reply->send(not_open_yet());
  if (!node.member().has_leader()) return reply->send(leader_not_found(node.counters()));
  const auto answer = [reply, served_by = node.served_by(request)](const JsonTree& found) {
    net::Response response = net::Response::json(found.to_json());
    response.headers.emplace_back("X-Rqlite-Served-By", served_by);
    reply->send(std::move(response));
  };
  const bool waits = request.parameters.has("wait");
  node.scrubber().begin([reply, waits, &node, answer](const Status& status) {
    if (!waits) return;
    // kFailed means that the scrub found something.
    if (!status.ok() && status.code() != Code::kFailed) {
      return reply->send(net::Response::text(500, status.text()));
    }
    JsonTree found;
    monitoring::add_findings(found, node.scrubber().report());
    answer(found);
  });
  if (!waits) answer(JsonTree());
}

}  // namespace

void nodes(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  if (!node.is_open()) {
    return reply->send(net::Response::text(503, "store nodes: store not open"));
  }
  const net::Parameters& parameters = request.parameters;
  const Roster roster = roster_of(node);
  const bool all = parameters.has("nonvoters");
  const replica::Membership members = all ? roster.members : roster.members.voting();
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
    reply->send(answer(pretty, tree));
  };
  std::make_shared<Roll>(members, roster.leader, std::move(then))
      ->call(node, parameters.duration("timeout", kDefaultTimeout));
}

void show_leader(LocalNode& node, const net::Request& request, std::shared_ptr<net::Reply> reply) {
  const auto none = [&reply] { reply->send(net::Response::text(503, "leader not found")); };
  if (!node.is_open()) return none();
  const Roster roster = roster_of(node);
  if (!roster.members.contains(roster.leader)) return none();
  const net::Parameters& parameters = request.parameters;
  auto then = [reply, pretty = parameters.has("pretty")](const Nodes& nodes) {
    reply->send(answer(pretty, nodes.begin()->second));
  };
  std::make_shared<Roll>(roster.members.only(roster.leader), roster.leader, std::move(then))
      ->call(node, parameters.duration("timeout", kDefaultTimeout));
}

Operation step_down_operation() {
  return {.refuses = refuses_step_down,
          .run = step_down,
          .proxy_options = std::bind_front(command_proxy_options, "stepdown: ")};
}

Operation remove_operation() {
  return {.refuses = refuses_removal, .run = remove_here, .proxy_options = removal_proxy_options};
}

Operation scrub_operation() {
  return {.run = start_scrub, .proxy_options = std::bind_front(command_proxy_options, "")};
}

}  // namespace rqlite::http
