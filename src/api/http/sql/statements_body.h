#pragma once

#include <memory>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "services/requests/statements.h"
#include "storage/command/request.h"

namespace rqlite::http {

// Parses bodies. Reuses its buffers, so each thread needs its own parser.
class StatementsParser {
 public:
  StatementsParser();
  ~StatementsParser();

  // Parses a JSON list of statements, each a string or a list of a string and its parameters, in
  // any encoding of base/text_encoding.h. Only whitespace may follow the list, which may be empty.
  // Other bodies fail with kInvalid and the text for the client. May change `body`. `key`, if not
  // empty, is the request's idempotency key.
  Result<requests::Statements> parse_json(Bytes& body, command::RequestFlags flags,
                                          BytesView key = {},
                                          requests::Texts texts = requests::Texts::kToRun,
                                          command::UserView user = {});

  // Takes the whole text as one statement.
  static requests::Statements of_text(BytesView sql, command::RequestFlags flags,
                                      BytesView key = {},
                                      requests::Texts texts = requests::Texts::kToRun,
                                      command::UserView user = {});

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace rqlite::http
