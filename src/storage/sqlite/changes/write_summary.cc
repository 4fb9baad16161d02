#include "storage/sqlite/changes/write_summary.h"

#include "common/base/text.h"

namespace rqlite::sqlite {

void add_name(Bytes& list, std::string_view name) {
  for (std::size_t at = list.find(name); at < list.size(); at = list.find(name, at + 1)) {
    if ((at == 0 || list[at - 1] == '\0') && list[at + name.size()] == '\0') return;
  }
  list.append(name).push_back('\0');
}

void add_names(Bytes& list, BytesView more) {
  if (list.empty()) {
    list = more;
    return;
  }
  while (!more.empty()) add_name(list, take_until(more, '\0'));
}

}  // namespace rqlite::sqlite
