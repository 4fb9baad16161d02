#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "api/hrana/request.h"
#include "api/hrana/stream.h"
#include "common/base/bytes.h"
#include "common/net/message.h"

namespace rqlite::hrana {

// The form of the bodies that are posted to `path`; nullopt if it is not one of Hrana's.
std::optional<Form> form_at(std::string_view path);

// Runs the requests in `body`, in order, on the stream that its baton continues. A batch or script
// that has BEGIN, statements and COMMIT, each on condition that the one before has succeeded, runs
// them as one request.
//
// Calls `respond` once. All happens on the thread of Database::post(), and `database` is kept until
// then.
void answer(std::shared_ptr<Database> database, Client client, Bytes body, Form form,
            std::function<void(net::Response)> respond);

}  // namespace rqlite::hrana
