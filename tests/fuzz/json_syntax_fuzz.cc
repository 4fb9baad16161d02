// The search for what is wrong with a JSON text must agree with the parser about whether anything
// is.
#include <simdjson.h>

#include <cstddef>
#include <cstdint>

#include "common/base/check.h"
#include "common/json/json.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace rqlite;
  const BytesView text(reinterpret_cast<const char*>(data), size);
  const Status found = check_json(text);
  // Without strings, more of what is inside them is accepted, and never less.
  if (found.ok()) CHECK(check_json(text, {.only_first = true, .any_text = true}).ok());
  simdjson::dom::parser parser;
  const simdjson::error_code error = parser.parse(text.data(), text.size()).error();
  switch (error) {
    case simdjson::SUCCESS:
      CHECK(found.ok() || text.starts_with("\xef\xbb\xbf"));
      break;
    // Limits of the parser, which JSON does not have.
    case simdjson::DEPTH_ERROR:
    case simdjson::NUMBER_ERROR:
    case simdjson::CAPACITY:
      break;
    default:
      CHECK(!found.ok());
  }
  return 0;
}
