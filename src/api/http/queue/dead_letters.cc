#include "api/http/queue/dead_letters.h"

#include <fmt/format.h>
#include <simdjson.h>

#include <chrono>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/http/queue/queue_owner.h"
#include "api/http/request_options.h"
#include "api/http/routing/pending_request.h"
#include "api/http/sql/statements_body.h"
#include "api/results/column_format.h"
#include "common/base/json_text.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "common/json/dates.h"
#include "services/queue/letters/resend.h"
#include "services/requests/requests.h"
#include "storage/command/level.h"
#include "storage/command/request.h"
#include "storage/replica/database.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::http {
namespace {

constexpr std::string_view kNdjsonType = "application/x-ndjson";
// A member is silent until it has resent all its letters.
constexpr std::chrono::minutes kRemoteResendTimeout{5};

// The letters that a request is about.
struct LetterSelection {
  queue::DeadLetters::Range range;  // as the client has written it, until with_contiguous_range()
  queue::LetterFilter filter;
  std::uint64_t limit = UINT64_MAX;
};

Result<queue::LetterFilter> filter_of(const net::Parameters& parameters) {
  for (const std::string name : {"user", "table", "error"}) {
    // An unset variable in a script must not select all letters.
    const std::vector<std::string_view> values = parameters.all(name);
    if (values.size() > 1 || (values.size() == 1 && values.front().empty())) {
      return invalid(name + (name == "error" ? " must be one text" : " must be one name"));
    }
  }
  return queue::LetterFilter{std::string(parameters.text("user", "")),
                             std::string(parameters.text("table", "")),
                             std::string(parameters.text("error", ""))};
}

bool is_for_all_nodes(const net::Request& request) {
  return request.parameters.has("all") && !request.parameters.has("node");
}

Result<LetterSelection> select_letters(const net::Request& request) {
  const net::Parameters& parameters = request.parameters;
  const auto read = [&parameters](const std::string& name, std::uint64_t& to) {
    if (!parameters.has(name)) return Status();
    const std::optional<std::uint64_t> number = to_number(parameters.text(name, ""));
    if (number) to = *number;
    return number ? Status() : invalid(name + " is not a number");
  };
  Result<queue::LetterFilter> filter = filter_of(parameters);
  if (!filter.ok()) return filter.error();
  LetterSelection selection{.range = {}, .filter = *std::move(filter)};
  const bool is_one = parameters.has("sequence_number");
  if (is_one && (parameters.has("from") || parameters.has("to"))) {
    return invalid("sequence_number cannot be combined with from or to");
  }
  if (parameters.has("all")) {
    if (!is_one && !parameters.has("from") && !parameters.has("to")) return selection;
    return invalid("all cannot be combined with sequence_number, from or to");
  }
  // A client must not remove letters that have arrived since it looked.
  if (request.method != "GET" && !is_one && !parameters.has("to")) {
    return invalid(
        "select dead letters with sequence_number=<number> or to=<number>. POST also takes all");
  }
  RETURN_IF_ERROR(read(is_one ? "sequence_number" : "from", selection.range.first));
  RETURN_IF_ERROR(read(is_one ? "sequence_number" : "to", selection.range.last));
  RETURN_IF_ERROR(read("limit", selection.limit));
  return selection;
}

LetterSelection with_contiguous_range(LocalNode& node, LetterSelection selection) {
  selection.range = {numbers_next_to(node, selection.range.first).from,
                     numbers_next_to(node, selection.range.last).to};
  return selection;
}

// The other member whose letters up to `last` the client means; nullopt: this node. An error if
// that is not certain, and the request could remove letters that the client has never seen.
Result<std::optional<std::string>> owner_of_letters(LocalNode& node, const net::Request& request,
                                                    std::uint64_t last) {
  if (request.parameters.has("node")) return other_node_named(node, request.parameters);
  const std::optional<std::string> other = other_node_with(node, last);
  const bool is_own = is_own_number(node, last);
  const bool is_from_list = !queue::is_beyond_all_numbers(last);
  const bool is_unclear = is_own ? other.has_value()
                                 : !other && request.parameters.has("to") && is_from_list &&
                                       node.member().membership().entries().size() > 1;
  if (request.method == "DELETE" && is_unclear) {
    return invalid(fmt::format("nothing is removed: add node=<id> to say which node has number {}",
                               node.shown_number(last)));
  }
  return is_own ? std::nullopt : other;
}

// Writes a value as /db/execute reads it.
void append_parameter(Bytes& to, const sqlite::ValueView& value) {
  if (value.type != sqlite::ValueType::kBlob) {
    results::ColumnFormat("", /*verbatim=*/true).append(to, value, /*blob_array=*/false);
    return;
  }
  to += "\"x'";
  for (const unsigned char byte : value.bytes)
    fmt::format_to(std::back_inserter(to), "{:02x}", byte);
  to += "'\"";
}

Bytes statements_json(BytesView request) {
  Bytes json = "[";
  for (command::RequestReader reader(request); reader.next();) {
    json += json.size() == 1 ? "[" : ",[";
    append_json_string(json, reader.sql());
    for (const command::Parameter& each : reader.parameters()) {
      json += ',';
      if (!each.name.empty()) {
        append_json_string(json += '{', each.name);
        json += ':';
      }
      append_parameter(json, each.value);
      if (!each.name.empty()) json += '}';
    }
    json += ']';
  }
  return json += ']';
}

// A body has no way to say a TEXT that looks like x'00', or SQL that is not UTF-8.
bool reads_back_as(Bytes json, BytesView statements) {
  const Result<requests::Statements> parsed =
      StatementsParser().parse_json(json, {}, {}, requests::Texts::kAsSent);
  return parsed.ok() &&
         command::RequestReader(command::first_request(parsed->encoded)).statements() == statements;
}

// Appends the letter as one line of JSON, whose `statements` are a body for /db/execute.
// `reader` is the name of the user who gets the line, and who would send that body.
void append_json_line(Bytes& to, const queue::DeadLetter& letter, std::uint64_t number,
                      std::string_view node_id, std::string_view reader) {
  const BytesView encoded = command::first_request(letter.encoded);
  const command::RequestReader request(encoded);
  JsonMembers json;
  json.add_json("sequence_number", std::to_string(number));
  json.add("node", node_id);
  json.add("time", json::date_of_time(WallTime(std::chrono::milliseconds(letter.accepted_ms))));
  json.add_unless_empty("user", request.user().name);
  json.add("error", letter.error);
  json.add_unless_empty("other_error", letter.other_error);
  if (request.flags().transaction) json.add_json("transaction", "true");
  if (letter.may_have_been_stored) json.add_json("may_have_been_stored", "true");
  if (letter.depends_on_stored) json.add_json("depends_on_stored", "true");
  const Bytes statements = statements_json(encoded);
  // A trigger or a default may store current_user().
  const bool is_of_other_user = !request.user().name.empty() && request.user().name != reader;
  if (is_of_other_user || request.flags().spreads_keys ||
      !reads_back_as(statements, request.statements()))
    json.add_json("inexact", "true");
  json.add_json("statements", statements);
  to.append(json.to_json()).append("\n");
}

void list_letters(LocalNode& node, LetterSelection selection, std::string_view reader,
                  net::Reply& reply) {
  const std::unique_ptr<net::BodyStream> body =
      reply.begin(with_node(net::Response::bare(200, kNdjsonType), node));
  const std::string node_id = node.member().node_id();
  const Status status = node.queue()->dead_letters().read(
      selection.range, [&](const std::vector<queue::DeadLetter>& some) {
        for (const queue::DeadLetter& each : some) {
          if (!selection.filter.selects_part_of(each)) continue;
          if (selection.limit-- == 0) return false;
          Bytes line;
          append_json_line(line, each, node.shown_number(each.number), node_id, reader);
          if (!body->write(line)) return false;
        }
        return true;
      });
  // Otherwise the client sees that the body is incomplete.
  if (status.ok()) return body->finish();
  warn("queue", "cannot list the dead letters: {}", status.text());
}

// The summary cannot tell this: it has no group for most users, and one for each table of a letter.
net::Response count_letters(queue::DeadLetters& letters, const LetterSelection& selection) {
  std::uint64_t selected = 0;
  std::uint64_t removable = 0;
  const Status status =
      letters.read(selection.range, [&](const std::vector<queue::DeadLetter>& some) {
        for (const queue::DeadLetter& each : some) {
          selected += selection.filter.selects_part_of(each) ? 1 : 0;
          removable += selection.filter.selects_whole(each) ? 1 : 0;
        }
        return true;
      });
  if (!status.ok()) return net::Response::text(500, status.text());
  return net::Response::json(
      fmt::format(R"({{"selected":{},"removable":{}}})", selected, removable));
}

net::Response remove_letters(queue::DeadLetters& letters, const LetterSelection& selection) {
  const Result<std::uint64_t> removed = letters.remove(selection.range, selection.filter);
  if (!removed.ok()) {
    const Status& why = removed.error();
    return net::Response::text(why.code() == Code::kInvalid ? 409 : 500, why.text());
  }
  return net::Response::json(fmt::format("{{\"removed\":{}}}", *removed));
}

net::Response resend_response(const queue::Resent& resent) {
  JsonMembers json;
  json.add_json("stored", std::to_string(resent.stored));
  json.add_json("failed", std::to_string(resent.failed));
  json.add_json("skipped", std::to_string(resent.skipped));
  json.add_unless_empty("error", resent.status.text());
  net::Response response = net::Response::json(json.to_json());
  return resent.status.ok() ? response : as_retry_later(std::move(response));
}

// Adds the counts in another member's response, and returns its error.
Status add_resent(queue::Resent& sum, const Bytes& response) {
  simdjson::dom::parser parser;
  const auto counts = parser.parse(response);
  for (const auto& [name, total] :
       {std::pair("stored", &sum.stored), std::pair("failed", &sum.failed),
        std::pair("skipped", &sum.skipped)}) {
    std::uint64_t count = 0;
    if (counts[name].get(count) != simdjson::SUCCESS) return {Code::kFailed, response};
    *total += count;
  }
  std::string_view error;
  return counts["error"].get(error) == simdjson::SUCCESS ? Status(Code::kFailed, std::string(error))
                                                         : Status();
}

void resend_letters(LocalNode& node, const net::Request& request, const LetterSelection& selection,
                    const std::shared_ptr<net::Reply>& reply) {
  if (node.database().may_write().code() == Code::kNoLeader)
    return reply->send(leader_not_found(node.counters()));
  const queue::ResendOptions options{
      .range = selection.range,
      .filter = selection.filter,
      .forces = request.parameters.has("force"),
      .timeout = request.parameters.duration("timeout", kDefaultTimeout),
      .level = node.member().level(),
      .present_user = [&node](BytesView name) { return node.users().writer_named(name); }};
  const auto respond = [&node, reply, own = queue::resend(*node.queue(), options, node.clock())](
                           const NodeResponses& others) {
    queue::Resent sum = own;
    for (const auto& [id, response] : others) {
      const Status status = response.ok() ? add_resent(sum, *response) : response.status();
      if (sum.status.ok() && !status.ok()) sum.status = status.with_context("node " + id);
    }
    reply->send(with_node(resend_response(sum), node));
  };
  if (!is_for_all_nodes(request)) return respond({});
  std::string query = fmt::format("to={}&timeout={}ns{}", UINT64_MAX, options.timeout.count(),
                                  options.forces ? "&force" : "");
  if (!options.filter.user.empty()) query += "&user=" + percent_encode(options.filter.user);
  if (!options.filter.table.empty()) query += "&table=" + percent_encode(options.filter.table);
  if (!options.filter.error.empty()) query += "&error=" + percent_encode(options.filter.error);
  ask_other_nodes(node, request, query, kRemoteResendTimeout, respond);
}

}  // namespace

void dead_letters(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  const Result<LetterSelection> selection = select_letters(request);
  if (!selection.ok()) return reply->send(net::Response::text(400, selection.error().text()));
  if (!node.is_open()) return reply->send(not_open_yet());
  const LetterSelection selected = with_contiguous_range(node, *selection);
  const Result<std::optional<std::string>> owner =
      owner_of_letters(node, request, selected.range.last);
  if (!owner.ok())
    return reply->send(with_node(net::Response::text(409, owner.error().text()), node));
  if (*owner) {
    const Nanos timeout = request.method == "POST" ? kRemoteResendTimeout : kDefaultTimeout;
    return forward_to_node(node, **owner, std::move(request), timeout, std::move(reply),
                           node_not_reached);
  }
  if (request.parameters.has("count")) {
    node.letter_lister().post([&node, selected, reply] {
      reply->send(with_node(count_letters(node.queue()->dead_letters(), selected), node));
    });
  } else if (request.method == "GET") {
    node.letter_lister().post([&node, selected, reader = node.users().sender_of(request).name,
                               reply] { list_letters(node, selected, reader, *reply); });
  } else if (request.method == "DELETE") {
    node.letter_changer().post([&node, selected, reply] {
      reply->send(with_node(remove_letters(node.queue()->dead_letters(), selected), node));
    });
  } else if (!refuses_write(node, *reply)) {
    node.letter_changer().post([&node, kept = make_pending(node, std::move(request), reply),
                                selected,
                                reply] { resend_letters(node, kept->request(), selected, reply); });
  }
}

}  // namespace rqlite::http
