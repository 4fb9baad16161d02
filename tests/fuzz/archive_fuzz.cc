// The name and the content of an archived object.
#include <cstddef>
#include <cstdint>

#include "common/base/check.h"
#include "services/archive/content.h"
#include "services/archive/object.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace archive = rqlite::archive;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto object = archive::Object::parse("c", text)) {
    CHECK(object->name() == text && object->after < object->last);
  }
  if (const auto base = archive::BaseContent::decode(text); base.ok()) {
    CHECK(archive::BaseContent::decode(*base->encode())->start == base->start);
  }
  (void)archive::WritesContent::decode(text);
  return 0;
}
