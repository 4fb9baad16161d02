// The body of a request of libSQL's clients, in each form: each gets one response, which is JSON.
#include <cstddef>
#include <cstdint>
#include <memory>

#include "../unit/hrana/scripted_database.h"
#include "common/base/check.h"
#include "common/json/json.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace rqlite;
  using hrana::Form;
  const Bytes body(reinterpret_cast<const char*>(data), size);
  if (const auto state = hrana::state_in(body))
    CHECK(hrana::state_in(baton_of(*state)).has_value());
  for (const Form form :
       {Form::kPipeline, Form::kCursor, Form::kExecute, Form::kBatch, Form::kStatements}) {
    const auto database = std::make_shared<hrana::ScriptedDatabase>();
    const net::Response response = database->ask({body, form});
    CHECK(check_json(response.body, {.only_first = form == Form::kCursor}).ok());
  }
  return 0;
}
