#include "services/requests/run_here.h"

#include <utility>

#include "common/base/text.h"
#include "common/sql/pragma.h"
#include "common/sql/shape.h"
#include "storage/command/request.h"
#include "storage/replica/database.h"
#include "storage/sqlite/sql_text.h"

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

void run_here(replica::Database& database, execution::Query query,
              const std::optional<command::Origin>& origin, std::shared_ptr<Client> client,
              std::function<void()> elsewhere) {
  const replica::WriteOptions options{.origin = origin, .timeout = query.timeout};
  // In a transaction, a failed strong read ends the transaction. A query would go on.
  if (query.level == execution::Level::kStrong && is_transaction(query.request)) {
    return database.write_request(std::move(query.request), options, client->writes());
  }
  if (needs_writer(query.request)) {
    if (elsewhere) return elsewhere();
    return database.write_request(std::move(query.request), options, client->writes());
  }
  const auto waiting = std::make_shared<execution::Query>(std::move(query));
  database.find_out_if_reads(waiting->request, [=, &database](bool reads) {
    if (!reads && elsewhere) return elsewhere();
    if (!reads) {
      return database.write_request(std::move(waiting->request), options, client->writes());
    }
    client->post([=, &database] { database.query(std::move(*waiting), client->reads()); });
  });
}

}  // namespace rqlite::requests
