// Text as users send it: what is decoded must be UTF-8 where the mark promises it.
#include <cstddef>
#include <cstdint>

#include "common/base/check.h"
#include "common/base/text_encoding.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace rqlite;
  const Bytes sent(reinterpret_cast<const char*>(data), size);
  Bytes text = sent;
  const Status status = decode_text(text);
  if (!status.ok()) {
    CHECK(status.code() == Code::kInvalid && status.text().starts_with("line "));
  } else if (sent.starts_with("\xff\xfe") || sent.starts_with("\xfe\xff")) {
    CHECK(check_utf8(text).ok());
  } else {
    CHECK(sent.ends_with(text) && sent.size() - text.size() <= 3);
  }
  return 0;
}
