#include "storage/sqlite/changes/write_summary.h"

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
  while (!more.empty()) {
    const std::string_view name = more.substr(0, more.find('\0'));
    add_name(list, name);
    more.remove_prefix(name.size() + 1);
  }
}

}  // namespace rqlite::sqlite
