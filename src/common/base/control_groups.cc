#include "common/base/control_groups.h"

#include <algorithm>
#include <fstream>

#include "common/base/text.h"

namespace rqlite {

std::vector<std::string> control_groups(std::string_view controller) {
  std::vector<std::string> folders;
  const auto add = [&folders](const std::string& root, std::string group) {
    folders.push_back(root + group);
    while (group.contains('/')) {
      group.resize(group.rfind('/'));
      folders.push_back(root + group);
    }
  };
  std::string v2;
  std::string v1;
  // Lines such as "0::/system.slice/rqlite.service" (v2) and "4:cpu,cpuacct:/docker/1a2b" (v1).
  std::ifstream groups("/proc/self/cgroup");
  std::string number;
  std::string names;
  std::string group;
  while (std::getline(groups, number, ':') && std::getline(groups, names, ':') &&
         std::getline(groups, group)) {
    if (names.empty()) v2 = group;
    if (std::ranges::contains(split_trimmed(names, ','), controller)) v1 = group;
  }
  add("/sys/fs/cgroup", v2);
  add("/sys/fs/cgroup/" + std::string(controller), v1);
  return folders;
}

}  // namespace rqlite
