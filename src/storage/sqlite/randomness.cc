#include "storage/sqlite/randomness.h"

#include <sqlite3.h>

#include <algorithm>
#include <cstddef>
#include <cstring>

#include "storage/sqlite/amalgamation/additions.h"

namespace rqlite::sqlite {

constinit thread_local RandomnessScope::Source RandomnessScope::current_;

namespace {

// Per thread, for names of temporary files and similar uses.
Random& own_random() {
  static thread_local Random random(random_from_system());
  return random;
}

template <typename Generator>
void fill(Generator& random, void* to, int size) {
  if (size <= 0 || to == nullptr) return;  // asks for a new seed
  const auto count = static_cast<std::size_t>(size);
  for (std::size_t at = 0; at < count; at += sizeof(std::uint64_t)) {
    const std::uint64_t bits = random.next();
    std::memcpy(static_cast<char*>(to) + at, &bits, std::min(sizeof bits, count - at));
  }
}

}  // namespace

// These two replace the weak definitions in amalgamation/sqlite.c.

extern "C" void rqlite_randomness_for_sqlite(int size, void* to) {
  const EntryRandom* const entry = RandomnessScope::current().random;
  if (entry == nullptr) return fill(own_random(), to, size);
  Random random = entry->for_next_row();
  fill(random, to, size);
}

// Extensions may call it by name, so the program exports it even with -fvisibility=hidden.
extern "C" __attribute__((visibility("default"))) void sqlite3_randomness(int size, void* to) {
  const auto [entry, is_new_for_extensions] = RandomnessScope::current();
  if (entry == nullptr || !is_new_for_extensions) return rqlite_randomness_for_sqlite(size, to);
  fill(*entry, to, size);
}

}  // namespace rqlite::sqlite
