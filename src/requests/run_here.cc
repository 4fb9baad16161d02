#include "requests/run_here.h"

#include <utility>

#include "command/request.h"
#include "replica/database.h"

namespace rqlite::requests {
namespace {

bool is_transaction(BytesView batch) {
  return command::any_request(
      batch, [](BytesView request) { return command::RequestReader(request).flags().transaction; });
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
