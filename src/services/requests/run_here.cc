#include "services/requests/run_here.h"

#include <utility>

#include "common/base/text.h"
#include "common/sql/pragma.h"
#include "common/sql/shape.h"
#include "services/requests/requests.h"
#include "storage/command/request.h"
#include "storage/execution/statement_runner.h"
#include "storage/replica/database.h"
#include "storage/sqlite/text/sql_text.h"

namespace rqlite::requests {
namespace {

bool is_transaction(BytesView batch) {
  return command::any_request(
      batch, [](BytesView request) { return command::RequestReader(request).flags().transaction; });
}

// SQLite reports it as a read, but only the writer can keep it for the next VACUUM.
bool sets_auto_vacuum(BytesView sql) {
  return sql::first_keyword(sql) == sql::Keyword::kPragma &&
         equal_ignoring_case(sql::pragma_name(sql), "auto_vacuum") &&
         sqlite::may_change_session(sql);
}

// Whether it has a session that a reading connection could not restore, or would not keep.
bool needs_writer(BytesView batch) {
  command::RequestReader reader(command::first_request(batch));
  const bool is_script = reader.flags().script;
  if (is_script && !reader.session().setup.empty()) return true;
  while (reader.next_text()) {
    if (is_script ? sqlite::may_change_session(reader.sql()) : sets_auto_vacuum(reader.sql()))
      return true;
  }
  return false;
}

}  // namespace

bool is_of_reader(BytesView batch) {
  return command::RequestReader(command::first_request(batch)).user().may_only_read();
}

void run_for_reader(replica::Database& database, execution::Query query,
                    std::shared_ptr<replica::WriteCallback> callback, std::stop_token client_gone) {
  const command::RequestReader reader(command::first_request(query.request));
  auto then = [callback = std::move(callback), flags = reader.flags(),
               session = command::to_text(reader.session())](Result<Requests::Response> response) {
    if (!response.ok()) return callback->failed(response.error());
    std::vector<command::RequestResult> results;
    command::RequestResult& result = results.emplace_back(std::move(response->result));
    if (!flags.unified) {
      for (command::StatementResult& each : result.statements) each.rows = nullptr;
    }
    if (flags.is_all_or_nothing && !result.ok()) {
      result.error = execution::kUndone;
      result.session = session;
    }
    callback->applied(response->index, std::move(results));
  };
  auto is_wanted = [gone = std::move(client_gone)] { return !gone.stop_requested(); };
  query.replaces_write = true;
  database.query(std::move(query), whole_result(std::move(then), std::move(is_wanted)));
}

void run_here(replica::Database& database, execution::Query query,
              const std::optional<command::Origin>& origin, std::shared_ptr<Client> client,
              std::function<void()> elsewhere) {
  if (is_of_reader(query.request)) {
    // Only the response to a write can say that a script is undone, and only that to a read
    // streams.
    if (command::RequestReader(command::first_request(query.request)).flags().is_all_or_nothing)
      return run_for_reader(database, std::move(query), client->writes(), client->watch());
    query.replaces_write = true;
    return database.query(std::move(query), client->reads());
  }
  const auto waiting = std::make_shared<execution::Query>(std::move(query));
  const auto write = [&database, waiting, origin, client] {
    client->before_write([&database, waiting, origin, client] {
      database.write_request(std::move(waiting->request),
                             {.origin = origin, .timeout = waiting->timeout}, client->writes());
    });
  };
  // In a transaction, a failed strong read ends the transaction. A query would go on.
  if (waiting->level == execution::Level::kStrong && is_transaction(waiting->request))
    return write();
  if (needs_writer(waiting->request)) return elsewhere ? elsewhere() : write();
  database.find_out_if_reads(waiting->request, [=, &database](bool reads) {
    if (!reads) return elsewhere ? elsewhere() : write();
    client->post([=, &database] { database.query(std::move(*waiting), client->reads()); });
  });
}

}  // namespace rqlite::requests
