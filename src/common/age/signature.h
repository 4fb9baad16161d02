#pragma once

#include <cstddef>
#include <string_view>

#include "common/base/bytes.h"

namespace rqlite::age {

// How many bytes of a file the functions below need.
inline constexpr std::size_t kSignatureBytes = 16;

// Whether the file that begins with `head` is an age file in ASCII armor.
[[nodiscard]] inline bool is_armored(BytesView head) {
  return head.starts_with("-----BEGIN AGE E");
}

// Whether it is an age file of any kind.
[[nodiscard]] inline bool is_encrypted(BytesView head) {
  return head.starts_with("age-encryption.o") || is_armored(head);
}

// For a user who has passed such a file to something that cannot decrypt it.
inline constexpr std::string_view kDecryptFirst =
    "the file is encrypted with age: decrypt it first, as in "
    "`age -d -i key.txt backup | gunzip -f > backup.sqlite`";

}  // namespace rqlite::age
