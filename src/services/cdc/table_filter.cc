#include "services/cdc/table_filter.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

namespace rqlite::cdc {

Result<TableFilter> TableFilter::compile(const std::string& expression) {
  TableFilter filter;
  if (expression.empty()) return filter;
  int error = 0;
  PCRE2_SIZE place = 0;
  pcre2_code* const code =
      pcre2_compile(reinterpret_cast<PCRE2_SPTR>(expression.data()), expression.size(),
                    PCRE2_UTF | PCRE2_MATCH_INVALID_UTF, &error, &place, nullptr);
  if (code == nullptr) {
    PCRE2_UCHAR text[256] = {};
    pcre2_get_error_message(error, text, sizeof text);
    return invalid("invalid regexp \"" + expression + "\": " + reinterpret_cast<char*>(text) +
                   " at character " + std::to_string(place));
  }
  filter.code_.reset(code, pcre2_code_free);
  return filter;
}

bool TableFilter::matches(std::string_view table) const {
  if (!code_) return true;
  const std::unique_ptr<pcre2_match_data, decltype(&pcre2_match_data_free)> data(
      pcre2_match_data_create(1, nullptr), pcre2_match_data_free);
  return pcre2_match(code_.get(), reinterpret_cast<PCRE2_SPTR>(table.data()), table.size(), 0, 0,
                     data.get(), nullptr) >= 0;
}

}  // namespace rqlite::cdc
