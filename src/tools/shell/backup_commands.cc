// Commands that write what a node has to a file.
#include <fmt/format.h>

#include <cerrno>
#include <memory>
#include <utility>

#include "common/base/secrets.h"
#include "common/base/text.h"
#include "tools/output/sql_literal.h"
#include "tools/shell/commands.h"
#include "tools/shell/download.h"
#include "tools/shell/history_client.h"
#include "tools/shell/json_document.h"
#include "tools/shell/session.h"
#include "tools/shell/words.h"
#include "tools/terminal/progress_bar.h"

namespace rqlite::shell {
namespace {

// Writes the response to a GET of `url` to the file.
Status download(Session& session, std::string url, const std::string& path) {
  RETURN_IF_ERROR(session.check_may_write_file());
  Download file(path);
  RETURN_IF_ERROR(file.open());
  terminal::ProgressBar progress("receiving");
  const curl::Request request{
      .url = std::move(url),
      .on_piece = [&](BytesView piece) { return file.write(piece); },
      .on_progress =
          [&](const curl::Progress& now) { progress.show(now.received, now.to_receive); }};
  const std::optional<PastTarget>& at = session.settings().at;
  const Result<curl::Response> response =
      at ? read_past(session.node(), *at, request, "backup")
         : session.request_any(request, NodeClient::Limit::kStandstill);
  progress.clear();
  if (!response.ok()) {
    if (file.has_overwritten()) session.console().explain(path + " is incomplete");
    return response.error();
  }
  if (response->status != 200) {
    session.console().give_reason(response->body);
    return {Code::kFailed, "server responded with: " + status_text(response->status)};
  }
  return file.finish();
}

// The tables and views of the list `wanted`, which may be in any case, with their exact names.
Result<std::string> exact_names(Session& session, std::string_view wanted) {
  std::string exact;
  for (const std::string& name : split_list(wanted)) {
    const Result<output::SqlResponse> found = session.query(
        "SELECT name FROM sqlite_master WHERE type IN ('table', 'view') AND name COLLATE NOCASE "
        "= " +
        output::text_literal(name));
    if (!found.ok()) return found.error();
    const output::SqlResult& names = found->results.front();
    if (names.rows() == 0) {
      return invalid("there is no table or view " + name +
                     ". If this belongs to the name of the file, put that in quotes");
    }
    exact += (exact.empty() ? "" : ",") + std::string(names.cells.front().text);
  }
  return exact;
}

// Appends what `url` of a node returns to the diagnostics.
Status append_page(Session& session, const std::string& url, StreamSink& to) {
  const Result<curl::Response> response = session.node().send_to_url({.url = url});
  if (!response.ok() && response.error().code() == Code::kUnknown) return response.error();
  const bool has_body = response.ok() && response->status == 200;
  // Nodes of rqlite show their whole command line.
  to.write(without_secrets(
      fmt::format("\n{}\nURL: {}\nStatus: {}\n\n{}", std::string(41, '='), url,
                  response.ok() ? status_text(response->status) : response.error().text(),
                  has_body ? response->body : "")));
  return {};
}

}  // namespace

Status back_up(Session& session, const std::string& argument) {
  if (argument.empty()) return invalid("please specify an output file for the backup");
  RETURN_IF_ERROR(download(session, "db/backup", single_name(argument)));
  session.say("backup file written successfully\n");
  return {};
}

Status dump_sql(Session& session, const std::string& argument) {
  if (argument.empty()) return invalid("please specify an output file for the SQL text");
  std::string_view tables = argument;
  const std::optional<std::string> file = take_word(tables);
  std::string url = "db/backup?fmt=sql";
  if (!trimmed(tables).empty()) {
    const Result<std::string> names = exact_names(session, tables);
    if (!names.ok()) return names.error();
    url += "&tables=" + percent_encode(*names);
  }
  RETURN_IF_ERROR(download(session, std::move(url), *file));
  session.say("SQL text file written successfully\n");
  return {};
}

Status dump_system(Session& session, const std::string& argument) {
  if (argument.empty()) return invalid("please specify an output file for the sysdump");
  const std::string path = single_name(argument);
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "we"),
                                                             &std::fclose);
  if (!file) return status_from_errno("open " + path, errno);
  Result<curl::Response> response = session.node().send({.url = "nodes"});
  if (!response.ok()) return response.error();
  if (response->body.empty()) {
    session.console().explain("the node responded with " + status_text(response->status));
    return {Code::kFailed, "EOF"};
  }
  const Result<JsonDocument> nodes = JsonDocument::parse(std::move(response->body));
  if (!nodes.ok()) return nodes.error();
  StreamSink sink(file.get());
  for (const auto& [id, node] : sorted_members(*nodes)) {
    const std::string address = text_of(node["api_addr"]);
    if (address.empty()) continue;
    for (const char* page : {"/status?pretty", "/nodes?pretty", "/readyz", "/debug/vars"}) {
      RETURN_IF_ERROR(append_page(session, address + page, sink));
    }
  }
  sink.flush();
  return sink.error() == 0 ? Status() : status_from_errno("write " + path, sink.error());
}

}  // namespace rqlite::shell
