#include "api/http/admin/load.h"

#include <utility>
#include <vector>

#include "api/http/request_options.h"
#include "api/http/sql/execute.h"
#include "api/http/upload.h"
#include "common/age/signature.h"
#include "common/base/gzip.h"
#include "common/base/log.h"
#include "common/base/text_encoding.h"
#include "common/sql/statements.h"
#include "storage/command/level.h"
#include "storage/replica/data_directory.h"
#include "storage/replica/database.h"
#include "storage/replica/members/cluster_member.h"
#include "storage/replica/store.h"
#include "storage/sqlite/text/script.h"
#include "storage/sqlite/text/shell_dump.h"
#include "storage/sqlite/text/sql_text.h"

namespace rqlite::http {
namespace {

// SQL text becomes one log entry, held in memory.
constexpr std::size_t kTextBytesMax = 256 << 20;

// Converts a text to SQL that SQLite reads to the end.
Status make_readable(Bytes& sql, bool any_bytes) {
  if (is_gzip(sql)) return invalid("the body is compressed: unpack it first");
  RETURN_IF_ERROR(decode_text(sql));
  if (!any_bytes) {
    if (const Status status = check_utf8(sql); !status.ok()) {
      return invalid(status.text() +
                     ". Save the text as UTF-8, or add the parameter not_utf8 to store its bytes "
                     "as they are");
    }
  }
  // SQLite would silently stop at a NUL byte.
  if (const std::size_t nul = sql.find('\0'); nul != Bytes::npos) {
    if (sql.find_first_not_of(BytesView(" \t\r\n\0", 5), nul) != Bytes::npos) {
      return invalid(place_in(sql, nul) + ": a NUL byte, which no SQL text can hold");
    }
    sql.resize(nul);
  }
  sqlite::end_comments_at_returns(sql);
  if (sqlite::has_no_content(sql)) {
    return invalid(
        "there is nothing to load: the body is empty, or ends before its first statement");
  }
  return {};
}

using PooledReader = Result<execution::ReaderPool::Reader>;

// Runs on the thread of `reader`, and ends early if the node stops.
Result<Bytes> rewrite_dump(const Bytes& sql, LocalNode& node, const PooledReader& reader) {
  if (!reader.ok()) return reader.error();
  const sqlite::DumpLimits limits{.budget = node.database().resources().budget_for(sql.size()),
                                  .is_ended = [&] { return reader->is_pool_closed(); }};
  replica::DataDirectory& directory = node.directory();
  const std::string path = directory.scratch_path();
  // SQLite would let other users read a file that it creates.
  RETURN_IF_ERROR(directory.files().open(path, FileSystem::Open::kCreateOrTruncate).status());
  Result<Bytes> rewritten = sqlite::rewrite_shell_dump(
      sql, path, node.database().connection_settings().extensions, limits);
  if (const Status removed = directory.files().remove(path); !removed.ok()) {
    log("http", "cannot remove a temporary database: {}", removed.text());
  }
  return rewritten;
}

Status may_fill_shadow_tables(LocalNode& node, const command::User& sender,
                              const std::string& table) {
  const std::string what = "the contentless full-text table " + table;
  if (sender.view().is_limited()) {
    return invalid("not authorized: a limited user cannot load " + what);
  }
  if (command::loads_shadow_tables(node.member().level())) return {};
  return invalid("SQL text can restore " + what +
                 " only from cluster level 9 on: finish the upgrade, or load the database file");
}

// The response as if the text had run and failed with `error`.
net::Response failed_text(const RequestOptions& options, const std::string& error,
                          const std::string& served_by) {
  results::ResultsJson json(options.format);
  command::StatementResult result;
  result.error = error;
  json.add(result);
  net::Response response = results_response(std::move(json).finish(options.envelope()), served_by);
  response.content_type = options.content_type;
  return response;
}

// The response to a text that the node refuses to run.
net::Response forbidden_text(const RequestOptions& options, const std::string& why,
                             BytesView text) {
  net::Response response = failed_request(options, why);
  if (!options.names_error_line) return response;
  sql::StatementReader reader(text);
  while (const auto next = reader.next()) {
    if (sqlite::forbidden(next->text) != why) continue;
    response.headers.emplace_back(kErrorLineHeader,
                                  std::to_string(sql::line_of_statement(text, next->begin)));
    break;
  }
  return response;
}

constexpr std::size_t kSmallestDatabase = 32;
constexpr const char* kDatabaseUnknown = "it is unknown whether the database was loaded";
constexpr const char* kTextUnknown = "it is unknown whether the SQL was executed";
constexpr const char* kNoBackup = "the database was loaded, but its backup is not stored yet";

// Answers a request to replace the database.
class ReplacementReply final : public replica::WriteCallback {
 public:
  // Make the response to success, and to a failure that the client did not cause.
  struct Answers {
    std::function<net::Response()> done;
    std::function<net::Response(const Status&)> failed;
  };
  ReplacementReply(LocalNode& node, std::shared_ptr<net::Reply> reply, Answers answers)
      : node_(node), reply_(std::move(reply)), answers_(std::move(answers)) {}

  void applied(raft::Index, std::vector<command::RequestResult>) override {
    if (!node_.options().back_up_load) return reply_->send(answers_.done());
    node_.database().on_reader([&node = node_, reply = reply_,
                                done = answers_.done](const PooledReader& reader) {
      const Status stored = reader.ok() ? node.options().back_up_load() : reader.error();
      reply->send(stored.ok() ? done()
                              : net::Response::text(500, stored.with_context(kNoBackup).text()));
    });
  }
  void failed(const Status& why) override {
    reply_->send(why.code() == Code::kInvalid ? net::Response::text(400, why.text())
                                              : answers_.failed(why));
  }

 private:
  LocalNode& node_;
  const std::shared_ptr<net::Reply> reply_;
  const Answers answers_;
};

void load_database(const RequestOptions& options, const std::shared_ptr<net::Reply>& reply,
                   LocalNode& node, Upload& body, const std::string& served_by) {
  ReplacementReply::Answers answers;
  answers.done = [options, &served_by, &node] {
    node.counters().add(StoreCounter::kLoads);
    net::Response response = results_response(
        results::ResultsJson(options.format).finish(options.envelope()), served_by);
    response.content_type = options.content_type;
    return response;
  };
  answers.failed = [options](const Status& why) {
    if (why.code() == Code::kNoLeader) return refused(options, why);
    const bool unknown = why.code() == Code::kUnknown;
    return net::Response::text(500, (unknown ? why.with_context(kDatabaseUnknown) : why).text());
  };
  const Result<std::string> path = body.take_file();
  if (!path.ok()) return reply->send(answers.failed(path.error()));
  node.directory().replace_database(
      *path, std::make_unique<ReplacementReply>(node, reply, std::move(answers)));
}

// Blocks.
void load_text(RequestOptions options, std::shared_ptr<net::Reply> reply, LocalNode& node,
               Upload& body, const std::string& served_by, bool any_bytes,
               const command::User& sender, OnRejected on_rejected, const PooledReader& reader) {
  // In two steps: the text must fit before it is read from its file. content() refuses a longer
  // one.
  const RequestCost cost = node.cost(RequestCost::Form::kSql, /*may_write=*/true);
  const std::uint64_t least = body.size() > kTextBytesMax ? 0 : cost.of_size(body.size());
  Status held = node.memory().admit(least, 0, reply);
  if (!held.ok()) return reply->send(refused(options, held));
  Result<Bytes> sql = body.content(kTextBytesMax);
  if (!sql.ok()) return reply->send(refused(options, sql.error()));
  if (const Status status = make_readable(*sql, any_bytes); !status.ok()) {
    return reply->send(net::Response::text(400, status.text()));
  }
  const std::uint64_t needed = cost.of(*sql);
  held = node.memory().admit(needed, least / RequestMemory::kCopies, reply);
  if (!held.ok()) return reply->send(refused(options, held));
  sqlite::blank_out_statements_about_file(*sql);
  sqlite::drop_tables_of_vector_indexes(*sql);
  sqlite::wrap_in_transaction(*sql);
  options.names_error_line = true;
  if (sqlite::writes_schema(*sql) || sqlite::first_table_with_filled_shadows(*sql)) {
    options.names_error_line = false;  // the new text has other lines
    sql = rewrite_dump(*sql, node, reader);
    if (!sql.ok()) return reply->send(failed_text(options, sql.error().text(), served_by));
    if (const auto table = sqlite::first_table_with_filled_shadows(*sql)) {
      const Status allowed = may_fill_shadow_tables(node, sender, *table);
      if (!allowed.ok()) return reply->send(failed_text(options, allowed.text(), served_by));
      options.flags.fills_shadow_tables = true;
    }
    // A short dump can compute many rows.
    held = node.memory().admit(cost.of(*sql), needed / RequestMemory::kCopies, reply);
    if (!held.ok()) return reply->send(refused(options, held));
  }
  requests::Statements parsed =
      StatementsParser::of_text(*sql, options.flags, {}, requests::Texts::kToRun, sender.view());
  if (const std::string why = node.refusal(parsed); !why.empty()) {
    return reply->send(forbidden_text(options, why, *sql));
  }
  Bytes().swap(*sql);  // the encoded request has a copy
  node.database().write(std::move(parsed.encoded),
                        make_write_reply({options, reply, served_by, std::move(on_rejected)}));
}

// The body of a request that has passed refuses_upload().
std::shared_ptr<Upload> upload_of(const net::Request& request) {
  return std::static_pointer_cast<Upload>(request.taken);
}

// SQL that does not reach this node's log goes to the next leader. A database does not, because its
// file has been handed over.
void load_here(LocalNode& node, const net::Request& request, std::shared_ptr<net::Reply> reply,
               Attempt attempt) {
  const std::shared_ptr<Upload> body = upload_of(request);
  const net::Parameters& parameters = request.parameters;
  RequestOptions options(parameters, node);
  options.content_type = net::kTextType;  // as clients expect
  const std::string& served_by = node.served_by(request);
  const bool any_bytes = parameters.has("not_utf8");
  const command::User sender = node.users().sender_of(request);
  log("http", "{} asks to load {} of {} bytes", node.users().describe(request),
      body->is_database() ? "a database" : "SQL", body->size());
  // The rest blocks on files.
  node.database().on_reader([=, &node, &served_by](const PooledReader& reader) {
    if (body->is_database()) return load_database(options, reply, node, *body, served_by);
    load_text(options, reply, node, *body, served_by, any_bytes, sender, attempt.on_rejected,
              reader);
  });
}

// The response if another node should have answered and did not. Says whether `body` may have been
// loaded.
net::Response load_unanswered(const RequestOptions& options, const Upload& body,
                              const Status& why) {
  const bool unknown = command::may_be_stored(why);
  if (!body.is_database()) {
    const char* what = unknown ? kTextUnknown : "the SQL was not executed";
    return with_outcome(failed_request(options, why.with_context(what).text()),
                        command::effect_of(why));
  }
  const char* what = unknown ? kDatabaseUnknown : "the database was not loaded";
  return net::Response::text(500, why.with_context(what).text());
}

ProxyOptions load_proxy_options(LocalNode& node, const net::Request& request) {
  const RequestOptions options(request.parameters, node.counters());
  const std::shared_ptr<Upload> body = upload_of(request);
  return {.on_failure = [=](const Status& why) { return load_unanswered(options, *body, why); },
          .body = source_of(body)};
}

// If it returns false, the request's body is in an Upload.
bool refuses_upload(LocalNode& node, net::Request& request, net::Reply& reply) {
  // A cluster whose restore fails gets its data this way.
  const bool awaits_backup = node.is_open() && node.store()->view().awaits_backup();
  if (!awaits_backup && refuses_write(node, reply)) return true;
  auto upload = std::dynamic_pointer_cast<Upload>(request.taken);
  if (!upload) {
    // The body came with the head, or before the store was open.
    upload = node.new_upload();
    if (!upload || !upload->keep(request.body)) return refuse_with(not_open_yet(), reply);
    request.taken = upload;
  }
  if (!age::is_encrypted(upload->head())) return false;
  return refuse_with(net::Response::text(400, std::string(age::kDecryptFirst)), reply);
}

}  // namespace

Operation load_operation() {
  return {.refuses = refuses_upload, .run = load_here, .proxy_options = load_proxy_options};
}

void boot(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  if (refuses_upload(node, request, *reply)) return;
  const std::shared_ptr<Upload> body = upload_of(request);
  if (body->size() < kSmallestDatabase) return reply->send(net::Response::text(503, "EOF"));
  if (!body->is_database()) return reply->send(net::Response::text(400, "invalid SQLite data"));
  if (node.member().membership().entries().size() > 1) {
    return reply->send(
        net::Response::text(503, node.member().is_leader() ? "not single-node" : "not leader"));
  }
  log("http", "{} asks to boot from a database of {} bytes", node.users().describe(request),
      body->size());
  node.database().on_reader([=, &node](const Result<execution::ReaderPool::Reader>&) {
    ReplacementReply::Answers answers;
    answers.done = [&node] {
      node.counters().add(StoreCounter::kBoots);
      return net::Response::bare(200);
    };
    answers.failed = [](const Status& why) {
      const bool elsewhere = why.code() == Code::kNotLeader || why.code() == Code::kNoLeader;
      return net::Response::text(503, elsewhere ? "not leader" : why.text());
    };
    const Result<std::string> path = body->take_file();
    if (!path.ok()) return reply->send(answers.failed(path.error()));
    node.directory().replace_database(
        *path, std::make_unique<ReplacementReply>(node, reply, std::move(answers)));
  });
}

}  // namespace rqlite::http
