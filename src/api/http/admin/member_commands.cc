#include "api/http/admin/member_commands.h"

#include <simdjson.h>

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "api/http/request_options.h"
#include "api/monitoring/subsystems.h"
#include "cluster/port/cluster.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "common/base/text_encoding.h"
#include "common/json/json.h"
#include "common/json/json_tree.h"
#include "services/scrub/scrubber.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::http {

using json::JsonTree;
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

}  // namespace

Result<std::string> read_node_id(Bytes body) {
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
    if (equal_ignoring_case(key, "id") && !read_id(value, id)) {
      return invalid("invalid JSON: id is not a string");
    }
  }
  return id;
}

net::Response json_failure(int status, std::string_view error) {
  JsonTree body;
  body["error"] = error;
  net::Response response = net::Response::json(body.to_json());
  response.status = status;
  return response;
}

namespace {

constexpr std::string_view kNoSuchNode = "node not found in cluster";

bool is_json(std::string_view content_type) {
  constexpr std::string_view kJson = "application/json";
  return content_type == kJson ||
         (content_type.starts_with(kJson) &&
          (content_type[kJson.size()] == ';' || content_type[kJson.size()] == ' '));
}

net::Response done(const std::string& served_by, std::string_view content_type,
                   std::string_view warning) {
  net::Response response = net::Response::bare(200, content_type);
  response.headers.emplace_back("X-Rqlite-Served-By", served_by);
  if (!warning.empty()) response.headers.emplace_back("X-Rqlite-Warning", warning);
  return response;
}

net::Response failed_member_command(LocalNode& node, const Status& why) {
  if (why.code() != Code::kNoLeader) return json_failure(500, as_outcome(why).text());
  node.counters().add(Counter::kLeaderNotFound);
  return json_failure(503, "leader not found");
}

ProxyOptions step_down_proxy_options(LocalNode& node, const net::Request&) {
  const auto fail = [&node](const Status& why) { return failed_member_command(node, why); };
  return {.on_failure = fail, .redirect_type = net::kJsonType, .redirect_can_fail = true};
}

// rqlite ignores the body of any other type, so its mistakes only cause a warning.
bool refuses_step_down(LocalNode&, net::Request& request, net::Reply& reply) {
  if (!is_json(request.content_type) || request.body.empty()) return false;
  const Result<std::string> id = read_successor(request.body);
  return !id.ok() && refuse_with(net::Response::text(400, id.error().text()), reply);
}

// The warning for a body of /leader that does not count as a whole.
std::string_view ignored_part(Bytes body, bool is_valid) {
  if (trimmed(body, kJsonBlanks).empty()) return {};
  if (!is_valid || !decode_text(body).ok()) return "the body names no node, and is ignored";
  const std::string_view text = trimmed(body, kJsonBlanks);
  return end_of_object(text).value_or(text.size()) < text.size()
             ? "the text after the object is ignored"
             : "";
}

// Precondition: this node leads, or there is no leader.
void step_down(LocalNode& node, const net::Request& request, std::shared_ptr<net::Reply> reply,
               const Attempt&) {
  if (!node.is_open()) return reply->send(json_failure(503, "store not open"));
  const Result<std::string> named = read_successor(request.body);
  const std::string id = named.ok() ? *named : "";
  const raft::RaftId leader = node.member().leader_id();
  const replica::Membership members = node.member().membership();
  const bool wait = request.parameters.has("wait");
  const bool is_alone = members.entries().size() <= 1;
  if (leader == raft::RaftId() && (!is_alone || wait)) {
    return reply->send(failed_member_command(node, {Code::kNoLeader, "leader not found"}));
  }
  if (!id.empty()) {
    const std::optional<raft::RaftId> successor = members.find_node(id);
    if (!successor) return reply->send(json_failure(404, kNoSuchNode));
    if (successor == leader) {
      return reply->send(json_failure(500, "cannot step down to the current Leader"));
    }
    if (!members.find(*successor)->votes) {
      return reply->send(json_failure(500, "cannot step down to a non-voting node"));
    }
  }
  const auto succeeded = [&served_by = node.served_by(request),
                          warning = ignored_part(request.body, named.ok())] {
    return done(served_by, net::kJsonType, warning);
  };
  // A node that is alone cannot hand over, but only a client that waits is told.
  if (is_alone) return reply->send(wait ? json_failure(500, "cannot find peer") : succeeded());
  log("http", "{} asks the leader to step down{}", node.users().describe(request),
      id.empty() ? "" : " for node \"" + id + "\"");
  node.cluster()->members().hand_over(id, [reply, wait, succeeded](const Status& status) {
    if (wait) reply->send(status.ok() ? succeeded() : json_failure(500, status.text()));
  });
  if (!wait) reply->send(succeeded());
}

bool refuses_node_id(LocalNode&, net::Request& request, net::Reply& reply) {
  return !read_node_id(request.body).ok() && refuse_with(net::Response::bare(400), reply);
}

ProxyOptions member_proxy_options(LocalNode& node, const net::Request&) {
  return {.on_failure = [&node](const Status& why) { return failed_member_command(node, why); },
          .redirect_can_fail = true};
}

net::Response not_open_in_json() { return as_retry_later(json_failure(503, "store not open")); }

// The attempt fails with kNotLeader if the leader hands over because it is to be removed itself.
void remove_here(LocalNode& node, const net::Request& request, std::shared_ptr<net::Reply> reply,
                 Attempt attempt) {
  if (!node.is_open()) return reply->send(not_open_in_json());
  const std::string id = *read_node_id(request.body);
  const bool is_known = node.member().membership().find_node(id).has_value();
  if (is_known) log("http", "{} asks to remove node \"{}\"", node.users().describe(request), id);
  const auto removed = [id, is_known, &served_by = node.served_by(request)] {
    // An unknown node counts as removed. Warn users who may have misspelled the id.
    if (!is_known) log("http", "asked to remove a node that is not a member: \"{}\"", id);
    return done(served_by, {}, is_known ? "" : "there is no member with this id");
  };
  node.cluster()->members().remove(id, [&node, reply, removed, attempt](const Status& status) {
    if (status.ok()) return reply->send(removed());
    if (attempt.on_rejected) return attempt.on_rejected(status);
    reply->send(failed_member_command(node, status));
  });
}

// Likewise, if the leader is to be demoted.
void change_role(bool votes, LocalNode& node, const net::Request& request,
                 std::shared_ptr<net::Reply> reply, const Attempt& attempt) {
  if (!node.is_open()) return reply->send(not_open_in_json());
  const std::string id = *read_node_id(request.body);
  log("http", "{} asks to {} node \"{}\"", node.users().describe(request),
      votes ? "promote" : "demote", id);
  const auto then = [=, &node, &served_by = node.served_by(request)](const Status& status) {
    if (status.code() == Code::kInvalid && !node.member().membership().find_node(id)) {
      return reply->send(json_failure(404, kNoSuchNode));
    }
    if (!status.ok() && attempt.on_rejected) return attempt.on_rejected(status);
    if (!status.ok()) return reply->send(failed_member_command(node, status));
    std::string_view warning;
    if (votes && node.options().captures_changes) {
      warning = "if this node runs without -cdc-config, no changes are sent while it leads";
      warn("http", "node \"{}\" votes: {}", id, warning);
    }
    reply->send(done(served_by, {}, warning));
  };
  // The reason for a refusal must arrive before the forwarding node gives up.
  const TimePoint deadline = later(node.clock().now(), timeout_of(request.parameters) / 4 * 3);
  node.cluster()->members().change_role({id, votes, deadline, then});
}

ProxyOptions scrub_proxy_options(LocalNode&, const net::Request&) {
  return {[](const Status& why) { return net::Response::text(500, as_outcome(why).text()); },
          net::kJsonType};
}

void start_scrub(LocalNode& node, const net::Request& request, std::shared_ptr<net::Reply> reply,
                 const Attempt&) {
  if (!node.is_open()) return reply->send(not_open_yet());
  if (!node.member().has_leader()) return reply->send(leader_not_found(node.counters()));
  const auto answer = [reply, served_by = node.served_by(request)](const JsonTree& found) {
    reply->send(results_response(found.to_json(), served_by));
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

Operation step_down_operation() {
  return {.refuses = refuses_step_down, .run = step_down, .proxy_options = step_down_proxy_options};
}

Operation remove_operation() {
  return {.refuses = refuses_node_id, .run = remove_here, .proxy_options = member_proxy_options};
}

Operation role_operation(bool votes) {
  return {.refuses = refuses_node_id,
          .run = std::bind_front(change_role, votes),
          .proxy_options = member_proxy_options};
}

Operation scrub_operation() { return {.run = start_scrub, .proxy_options = scrub_proxy_options}; }

}  // namespace rqlite::http
