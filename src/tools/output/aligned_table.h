#pragma once

#include "tools/output/output_mode.h"
#include "tools/output/results.h"
#include "tools/output/text_sink.h"

namespace rqlite::output {

// Writes the rows in aligned columns with borders: Mode::kColumn, kTable and kBox.
void write_aligned(const SqlResult& table, const TableStyle& style, TextSink& to);

}  // namespace rqlite::output
