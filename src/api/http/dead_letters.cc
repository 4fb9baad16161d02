#include "api/http/dead_letters.h"

#include <fmt/format.h>

#include <chrono>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/http/proxy_to_leader.h"
#include "api/http/request_options.h"
#include "api/http/statements_body.h"
#include "common/base/json_text.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "common/json/dates.h"
#include "services/queue/resend.h"
#include "storage/command/request.h"
#include "storage/replica/database.h"

namespace rqlite::http {
namespace {

constexpr std::string_view kNdjsonType = "application/x-ndjson";

// The letters that a request is about.
struct LetterSelection {
  queue::DeadLetters::Range range;
  std::uint64_t limit = UINT64_MAX;
};

Result<LetterSelection> select_letters(const net::Request& request) {
  const net::Parameters& parameters = request.parameters;
  const auto read = [&parameters](const std::string& name, std::uint64_t& to) {
    if (!parameters.has(name)) return Status();
    const std::optional<std::uint64_t> number = to_number(parameters.text(name, ""));
    if (number) to = *number;
    return number ? Status() : invalid(name + " is not a number");
  };
  const bool is_one = parameters.has("sequence_number");
  if (is_one && (parameters.has("from") || parameters.has("to"))) {
    return invalid("sequence_number cannot be combined with from or to");
  }
  // A client must not change letters that have arrived since it looked.
  if (request.method != "GET" && ((!is_one && !parameters.has("to")) || parameters.has("limit"))) {
    return invalid(
        "select dead letters with sequence_number=<number> or to=<number>, and no limit");
  }
  LetterSelection selection;
  RETURN_IF_ERROR(read(is_one ? "sequence_number" : "from", selection.range.first));
  RETURN_IF_ERROR(read(is_one ? "sequence_number" : "to", selection.range.last));
  RETURN_IF_ERROR(read("limit", selection.limit));
  return selection;
}

// Writes a value as /db/execute reads it.
void append_parameter(Bytes& to, const sqlite::ValueView& value) {
  const std::size_t begin = to.size();
  switch (value.type) {
    case sqlite::ValueType::kNull:
      to += "null";
      return;
    case sqlite::ValueType::kInteger:
      return append_json_integer(to, value.integer);
    case sqlite::ValueType::kReal:
      append_json_real(to, value.real);  // it came from JSON, so it is finite
      if (to.find_first_of(".e", begin) == Bytes::npos) to += ".0";
      return;
    case sqlite::ValueType::kText:
      return append_json_string(to, value.bytes);
    case sqlite::ValueType::kBlob:
      to += "\"x'";
      for (const unsigned char byte : value.bytes)
        fmt::format_to(std::back_inserter(to), "{:02x}", byte);
      to += "'\"";
      return;
  }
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

void list_letters(queue::DeadLetters& letters, LetterSelection selection, net::Reply& reply) {
  const std::unique_ptr<net::BodyStream> body = reply.begin(net::Response::bare(200, kNdjsonType));
  const Status status =
      letters.read(selection.range, [&](const std::vector<queue::DeadLetter>& some) {
        for (const queue::DeadLetter& each : some) {
          if (selection.limit-- == 0) return false;
          Bytes line;
          append_json_line(line, each);
          if (!body->write(line)) return false;
        }
        return true;
      });
  // Otherwise the client sees that the body is incomplete.
  if (status.ok()) return body->finish();
  warn("queue", "cannot list the dead letters: {}", status.text());
}

net::Response remove_letters(queue::DeadLetters& letters, queue::DeadLetters::Range range) {
  const Result<std::uint64_t> removed = letters.remove(range);
  if (!removed.ok()) {
    const Status& why = removed.error();
    return net::Response::text(why.code() == Code::kInvalid ? 409 : 500, why.text());
  }
  return net::Response::json(fmt::format("{{\"removed\":{}}}", *removed));
}

net::Response resend_letters(LocalNode& node, const queue::ResendOptions& options) {
  if (node.database().may_write().code() == Code::kNoLeader)
    return leader_not_found(node.counters());
  const queue::Resent resent = queue::resend(*node.queue(), options, node.clock());
  JsonMembers json;
  json.add_json("stored", std::to_string(resent.stored));
  json.add_json("failed", std::to_string(resent.failed));
  json.add_json("skipped", std::to_string(resent.skipped));
  json.add_unless_empty("error", resent.status.text());
  net::Response response = net::Response::json(json.to_json());
  return resent.status.ok() ? response : as_retry_later(std::move(response));
}

}  // namespace

void append_json_line(Bytes& to, const queue::DeadLetter& letter) {
  const BytesView request = command::first_request(letter.encoded);
  const command::RequestReader reader(request);
  JsonMembers json;
  json.add_json("sequence_number", std::to_string(letter.number));
  json.add("time", json::date_of_time(WallTime(std::chrono::milliseconds(letter.accepted_ms))));
  json.add_unless_empty("user", std::string(reader.user().name));
  json.add("error", letter.error);
  if (reader.flags().transaction) json.add_json("transaction", "true");
  if (letter.may_have_been_stored) json.add_json("may_have_been_stored", "true");
  if (letter.depends_on_stored) json.add_json("depends_on_stored", "true");
  const Bytes statements = statements_json(request);
  if (!reads_back_as(statements, reader.statements())) json.add_json("inexact", "true");
  json.add_json("statements", statements);
  to.append(json.to_json()).append("\n");
}

void dead_letters(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  const Result<LetterSelection> selection = select_letters(request);
  if (!selection.ok()) return reply->send(net::Response::text(400, selection.error().text()));
  if (!node.is_open()) return reply->send(not_open_yet());
  if (request.method == "POST" && refuses_write(node, *reply)) return;
  queue::DeadLetters& letters = node.queue()->dead_letters();
  const LetterSelection selected = *selection;
  if (request.method == "GET") {
    node.letter_lister().post(
        [&letters, selected, reply] { list_letters(letters, selected, *reply); });
  } else if (request.method == "DELETE") {
    node.letter_changer().post(
        [&letters, selected, reply] { reply->send(remove_letters(letters, selected.range)); });
  } else {
    const queue::ResendOptions options{selected.range, request.parameters.has("force"),
                                       request.parameters.duration("timeout", kDefaultTimeout)};
    node.letter_changer().post(
        [&node, options, reply] { reply->send(resend_letters(node, options)); });
  }
}

}  // namespace rqlite::http
