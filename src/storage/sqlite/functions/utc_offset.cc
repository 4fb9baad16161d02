#include "storage/sqlite/functions/utc_offset.h"

#include <sqlite3.h>

#include <chrono>
#include <cmath>
#include <cstdint>
#include <exception>
#include <new>
#include <string_view>

#include "common/base/time_zone.h"

namespace rqlite::sqlite {
namespace {

using std::chrono::sys_seconds;

// The library keeps each change of a zone up to the latest time that it was asked for.
constexpr sys_seconds kEarliestTime = std::chrono::sys_days(std::chrono::year(1800) / 1 / 1);
constexpr sys_seconds kLatestTime = std::chrono::sys_days(std::chrono::year(2200) / 1 / 1);

// What a statement keeps of its zone from one row to the next.
struct KnownZone {
  const std::chrono::time_zone* zone;
  std::chrono::sys_info span = {};  // of the last time
};

void set_offset(sqlite3_context* context, sqlite3_value* time, KnownZone& known) {
  const int type = sqlite3_value_numeric_type(time);
  if (type == SQLITE_NULL) return;
  if (type != SQLITE_INTEGER && type != SQLITE_FLOAT) {
    return sqlite3_result_error(
        context, "the time of utc_offset() must be in Unix seconds, as unixepoch() returns it", -1);
  }
  const std::chrono::duration<double> since_1970(std::floor(sqlite3_value_double(time)));
  if (since_1970 < kEarliestTime.time_since_epoch() || since_1970 >= kLatestTime.time_since_epoch())
    return;
  const sys_seconds at(std::chrono::duration_cast<std::chrono::seconds>(since_1970));
  if (at < known.span.begin || at >= known.span.end) known.span = known.zone->get_info(at);
  sqlite3_result_int64(context, known.span.offset.count());
}

void utc_offset(sqlite3_context* context, int /*count*/, sqlite3_value** arguments) {
  const auto* const name = reinterpret_cast<const char*>(sqlite3_value_text(arguments[1]));
  if (name == nullptr) return;
  try {
    if (void* const kept = sqlite3_get_auxdata(context, 1))
      return set_offset(context, arguments[0], *static_cast<KnownZone*>(kept));
    KnownZone known{std::chrono::locate_zone(name)};
    set_offset(context, arguments[0], known);
    sqlite3_set_auxdata(context, 1, new KnownZone(known),
                        [](void* kept) { delete static_cast<KnownZone*>(kept); });
  } catch (const std::bad_alloc&) {
    sqlite3_result_error_nomem(context);
  } catch (const std::exception&) {
    sqlite3_result_error(context, unknown_time_zone(name).text().c_str(), -1);
  }
}

}  // namespace

int add_utc_offset(sqlite3* database) {
  return sqlite3_create_function(database, "utc_offset", 2,
                                 SQLITE_UTF8 | SQLITE_DETERMINISTIC | SQLITE_INNOCUOUS, nullptr,
                                 utc_offset, nullptr, nullptr);
}

}  // namespace rqlite::sqlite
