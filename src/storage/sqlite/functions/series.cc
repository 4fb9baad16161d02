#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "storage/sqlite/functions/table_function.h"

namespace rqlite::sqlite {
namespace {

// Holds the sum of any two values.
using Wide = __int128_t;

// A plan has one letter for each argument: one of these, or the digit of a hidden column.
constexpr char kAtLeast = '>', kAtMost = '<', kEqual = '=';

char bound_by(unsigned char operation) {
  switch (operation) {
    case SQLITE_INDEX_CONSTRAINT_EQ:
      return kEqual;
    case SQLITE_INDEX_CONSTRAINT_GE:
    case SQLITE_INDEX_CONSTRAINT_GT:
      return kAtLeast;
    case SQLITE_INDEX_CONSTRAINT_LE:
    case SQLITE_INDEX_CONSTRAINT_LT:
      return kAtMost;
    default:
      return 0;
  }
}

class Series {
 public:
  static constexpr const char* kDefinition =
      "CREATE TABLE x(value, start HIDDEN, stop HIDDEN, step HIDDEN)";

  static int plan(FunctionTable& table, sqlite3_index_info& info) {
    std::string plan;
    int passed = 0;
    for (const int column : {kStart, kStop, kStep}) {
      const int code = pass_argument(info, column, passed);
      if (code == SQLITE_CONSTRAINT) return code;
      if (code == SQLITE_OK) plan += static_cast<char>('0' + column);
    }
    const bool has_stop = has(plan, kStop);
    // Conditions on the value only shorten the series. SQLite still checks them.
    for (int i = 0; i < info.nConstraint; i++) {
      const auto& each = info.aConstraint[i];
      if (each.iColumn != kValue || each.usable == 0 || bound_by(each.op) == 0) continue;
      info.aConstraintUsage[i].argvIndex = ++passed;
      plan += bound_by(each.op);
    }
    const bool is_equal = plan.find(kEqual) != std::string::npos;
    if (!has(plan, kStart) && !is_equal && plan.find(kAtLeast) == std::string::npos) {
      return table.fail(R"text(first argument to "generate_series()" missing or unusable)text");
    }
    info.estimatedRows = is_equal                                              ? 1
                         : has_stop || plan.find(kAtMost) != std::string::npos ? 1000
                                                                               : INT32_MAX;
    info.estimatedCost = static_cast<double>(info.estimatedRows);
    info.orderByConsumed =
        static_cast<int>(!has(plan, kStep) && info.nOrderBy == 1 &&
                         info.aOrderBy[0].iColumn == kValue && info.aOrderBy[0].desc == 0);
    info.idxStr = sqlite3_mprintf("%s", plan.c_str());
    info.needToFreeIdxStr = 1;
    return info.idxStr != nullptr ? SQLITE_OK : SQLITE_NOMEM;
  }

  int start(FunctionTable&, std::string_view plan, std::span<sqlite3_value*> arguments) {
    columns_ = {0, 0, UINT32_MAX, 1};
    Wide low = INT64_MIN, high = INT64_MAX;
    for (std::size_t i = 0; i < arguments.size(); i++) {
      const int type = sqlite3_value_type(arguments[i]);
      const Wide number = sqlite3_value_int64(arguments[i]);
      if (type == SQLITE_NULL) {
        high = Wide{INT64_MIN} - 1;
      } else if (plan[i] <= '0' + kStep) {
        columns_.at(static_cast<std::size_t>(plan[i] - '0')) = static_cast<std::int64_t>(number);
      } else if (type == SQLITE_INTEGER || type == SQLITE_FLOAT) {
        // To cut a fraction loses no integer on either side.
        if (plan[i] != kAtMost) low = std::max(low, number);
        if (plan[i] != kAtLeast) high = std::min(high, number);
      }
    }
    if (columns_[kStep] == 0) columns_[kStep] = 1;
    if (!has(plan, kStart) && low > INT64_MIN) columns_[kStart] = static_cast<std::int64_t>(low);
    if (!has(plan, kStop) && high < INT64_MAX) {
      columns_[kStop] = static_cast<std::int64_t>(std::max<Wide>(high, INT64_MIN));
    }
    const Wide first = columns_[kStart], stop = columns_[kStop], step = columns_[kStep];
    const Wide stride = step > 0 ? step : -step;
    const Wide gap = std::max<Wide>(0, step > 0 ? low - first : first - high);
    value_ = first + (gap + stride - 1) / stride * step;
    last_ = step > 0 ? std::min(stop, high) : std::max(stop, low);
    return SQLITE_OK;
  }

  int next(FunctionTable&) {
    value_ += columns_[kStep];
    return SQLITE_OK;
  }
  [[nodiscard]] bool is_at_end() const {
    return columns_[kStep] > 0 ? value_ > last_ : value_ < last_;
  }
  void column(sqlite3_context* context, int index) const {
    sqlite3_result_int64(context,
                         index == kValue ? rowid() : columns_.at(static_cast<std::size_t>(index)));
  }
  [[nodiscard]] std::int64_t rowid() const { return static_cast<std::int64_t>(value_); }

 private:
  static constexpr int kValue = 0, kStart = 1, kStop = 2, kStep = 3;

  static bool has(std::string_view plan, int column) {
    return plan.find(static_cast<char>('0' + column)) != std::string_view::npos;
  }

  std::array<std::int64_t, 4> columns_{};  // the hidden ones
  Wide value_ = 0;
  Wide last_ = 0;
};

}  // namespace

const sqlite3_module& series_module() { return table_function<Series>(); }

}  // namespace rqlite::sqlite
