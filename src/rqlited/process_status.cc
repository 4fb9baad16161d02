#include "rqlited/process_status.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <ifaddrs.h>
#include <link.h>
#include <malloc.h>
#include <net/if.h>
#include <netpacket/packet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "common/base/duration.h"
#include "common/base/file_system.h"
#include "common/base/log_queue.h"
#include "common/base/processor_limit.h"
#include "common/base/secrets.h"
#include "common/json/dates.h"
#include "common/json/json_tree.h"
#include "rqlited/version.h"

namespace rqlite::rqlited {
namespace {

using json::JsonTree;

std::string executable() {
  char path[4096];
  const ssize_t size = readlink("/proc/self/exe", path, sizeof path);
  return size > 0 ? std::string(path, static_cast<std::size_t>(size)) : "";
}

std::vector<std::string> arguments_of_process() {
  std::ifstream file("/proc/self/cmdline", std::ios::binary);
  std::vector<std::string> arguments;
  for (std::string each; std::getline(file, each, '\0');) {
    arguments.push_back(without_url_paths(each));
  }
  return arguments;
}

std::uint64_t threads() {
  Result<std::vector<std::string>> tasks = posix_file_system().list("/proc/self/task");
  return tasks.ok() ? tasks->size() : 0;
}

// The process's resident memory in bytes.
double resident_bytes() {
  std::ifstream pages("/proc/self/statm");
  double total = 0;
  double resident = 0;
  pages >> total >> resident;
  return resident * static_cast<double>(sysconf(_SC_PAGESIZE));
}

// Heap figures under the names that Go uses. Those of the garbage collector are zero.
Bytes memory() {
  const struct mallinfo2 heap = mallinfo2();
  const std::size_t used = heap.uordblks + heap.hblkhd;
  const auto resident = static_cast<std::size_t>(resident_bytes());
  const std::pair<std::string_view, std::size_t> figures[] = {
      {"Alloc", used},     {"Frees", 0},
      {"HeapAlloc", used}, {"HeapIdle", heap.fordblks},
      {"HeapInuse", used}, {"HeapObjects", 0},
      {"HeapReleased", 0}, {"HeapSys", heap.arena + heap.hblkhd},
      {"LastGC", 0},       {"Mallocs", 0},
      {"NextGC", 0},       {"NumGC", 0},
      {"PauseTotalNs", 0}, {"StackInuse", 0},
      {"StackSys", 0},     {"Sys", resident},
      {"TotalAlloc", 0},
  };
  Bytes text = "{";
  for (const auto& [name, value] : figures) {
    if (text.size() > 1) text += ", ";
    text += fmt::format(R"("{}": {})", name, value);
  }
  return text += '}';
}

struct Interface {
  unsigned flags = 0;
  std::string hardware_address;
  std::vector<std::string> addresses;
};

std::string names_of(unsigned flags) {
  constexpr std::array<std::pair<unsigned, const char*>, 6> kNames = {
      {{IFF_UP, "up"},
       {IFF_BROADCAST, "broadcast"},
       {IFF_LOOPBACK, "loopback"},
       {IFF_POINTOPOINT, "pointtopoint"},
       {IFF_MULTICAST, "multicast"},
       {IFF_RUNNING, "running"}}};
  std::string names;
  for (const auto& [flag, name] : kNames) {
    if ((flags & flag) != 0) names += (names.empty() ? "" : "|") + std::string(name);
  }
  return names.empty() ? "0" : names;
}

// The number of bits set in the mask.
int prefix_length(const unsigned char* mask, std::size_t size) {
  int bits = 0;
  for (std::size_t i = 0; i < size; i++) bits += std::popcount(mask[i]);
  return bits;
}

template <typename Address>
std::string with_prefix(int family, const Address& address, const Address& mask) {
  char text[INET6_ADDRSTRLEN] = "";
  inet_ntop(family, &address, text, sizeof text);
  return fmt::format("{}/{}", text,
                     prefix_length(reinterpret_cast<const unsigned char*>(&mask), sizeof mask));
}

void add(Interface& to, const ifaddrs& each) {
  to.flags = each.ifa_flags;
  if (each.ifa_addr == nullptr) return;
  if (each.ifa_addr->sa_family == AF_PACKET) {
    const auto& link = *reinterpret_cast<const sockaddr_ll*>(each.ifa_addr);
    bool any = false;
    std::string text;
    for (int i = 0; i < link.sll_halen; i++) {
      any = any || link.sll_addr[i] != 0;
      text += fmt::format("{}{:02x}", i > 0 ? ":" : "", link.sll_addr[i]);
    }
    if (any) to.hardware_address = text;
  } else if (each.ifa_netmask == nullptr) {
    return;
  } else if (each.ifa_addr->sa_family == AF_INET) {
    to.addresses.push_back(
        with_prefix(AF_INET, reinterpret_cast<const sockaddr_in*>(each.ifa_addr)->sin_addr,
                    reinterpret_cast<const sockaddr_in*>(each.ifa_netmask)->sin_addr));
  } else if (each.ifa_addr->sa_family == AF_INET6) {
    to.addresses.push_back(
        with_prefix(AF_INET6, reinterpret_cast<const sockaddr_in6*>(each.ifa_addr)->sin6_addr,
                    reinterpret_cast<const sockaddr_in6*>(each.ifa_netmask)->sin6_addr));
  }
}

}  // namespace

Nanos cpu_time() {
  timespec used{};
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
  return std::chrono::seconds(used.tv_sec) + Nanos(used.tv_nsec);
}

const char* architecture() {
#if defined(__x86_64__)
  return "amd64";
#elif defined(__aarch64__)
  return "arm64";
#else
  return "unknown";
#endif
}

bool is_static_program() {
  // Other programs name the loader that provides their libraries. The first object is the program.
  bool has_loader = false;
  dl_iterate_phdr(
      [](dl_phdr_info* program, std::size_t, void* result) {
        *static_cast<bool*>(result) =
            std::any_of(program->dlpi_phdr, program->dlpi_phdr + program->dlpi_phnum,
                        [](const auto& segment) { return segment.p_type == PT_INTERP; });
        return 1;
      },
      &has_loader);
  return !has_loader;
}

ProcessStatus::ProcessStatus(const Clock& clock)
    : clock_(clock),
      started_(clock.now()),
      started_at_(clock.wall_now()),
      arguments_(arguments_of_process()) {}

void ProcessStatus::add_to(JsonTree& tree) const {
  JsonTree& build = tree["build"];
  build["version"] = kVersion;
  build["release"] = kRelease;
  build["commit"] = kCommit;
  build["build_time"] = "unknown";  // builds are reproducible
  build["compiler_command"] = compiler();
  build["compiler_toolchain"] = compiler();
  JsonTree& node = tree["node"];
  node["start_time"] = json::date_of_time(started_at_);
  node["current_time"] = json::date_of_time(clock_.wall_now());
  node["uptime"] = format_duration(clock_.now() - started_);
  JsonTree& os = tree["os"];
  char host[256] = "";
  gethostname(host, sizeof host - 1);
  os["hostname"] = host;
  os["executable"] = executable();
  os["pid"] = getpid();
  os["ppid"] = getppid();
  os["page_size"] = sysconf(_SC_PAGESIZE);
  JsonTree& runtime = tree["runtime"];
  runtime["GOOS"] = "linux";
  runtime["GOARCH"] = architecture();
  runtime["GOMAXPROCS"] = processor_limit();
  runtime["num_cpu"] = std::thread::hardware_concurrency();
  runtime["num_goroutine"] = threads();
  runtime["version"] = "c++23";
  runtime["kubernetes_hint"] = std::getenv("KUBERNETES_SERVICE_HOST") != nullptr;
}

void ProcessStatus::add_to(monitoring::DebugVars& vars) const {
  append_json_strings(vars["cmdline"], arguments_);
  vars["memstats"] = memory();
}

void ProcessStatus::add_to(monitoring::MetricsText& text) const {
  text.gauge("rqlite_build_info", "Version and commit of the running server; always 1.");
  text.sample(1, fmt::format("version=\"{}\",commit=\"{}\"", kVersion, kCommit));
  text.counter("rqlite_log_lines_dropped_total",
               "Lines of this node's log that were dropped, because its reader had stalled.",
               dropped_log_lines());
  // Names and meanings are those of Prometheus's client libraries.
  text.gauge("process_start_time_seconds", "Unix time at which the process started.",
             std::chrono::duration<double>(started_at_.time_since_epoch()).count());
  text.gauge("process_resident_memory_bytes", "Resident memory of the process.", resident_bytes());
  text.counter("process_cpu_seconds_total", "CPU time that the process has used.",
               std::chrono::duration<double>(cpu_time()).count());
  text.gauge("process_threads", "Threads of the process.", static_cast<double>(threads()));
}

JsonTree network_status() {
  JsonTree tree;
  ifaddrs* found = nullptr;
  if (getifaddrs(&found) != 0) {
    tree["error"] = std::generic_category().message(errno);
    return tree;
  }
  const std::unique_ptr<ifaddrs, decltype(&freeifaddrs)> list(found, &freeifaddrs);
  std::map<std::string, Interface> interfaces;
  for (const ifaddrs* each = list.get(); each != nullptr; each = each->ifa_next) {
    add(interfaces[each->ifa_name], *each);
  }
  JsonTree& shown = tree["interfaces"];
  for (const auto& [name, interface] : interfaces) {
    JsonTree record = JsonTree::record();
    record["flags"] = names_of(interface.flags);
    record["hardware_address"] = interface.hardware_address;
    std::vector<JsonTree> addresses;
    for (const std::string& address : interface.addresses) {
      addresses.emplace_back()["address"] = address;
    }
    record["addresses"] =
        addresses.empty() ? JsonTree::null() : JsonTree::array(std::move(addresses));
    shown[name] = std::move(record);
  }
  return tree;
}

}  // namespace rqlite::rqlited
