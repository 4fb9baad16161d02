#pragma once

#include "api/http/local_node.h"
#include "api/results/results_json.h"
#include "storage/sqlite/changes/change_report.h"

namespace rqlite::http {

// Adds what a dry run or a tool's write changes, and warns of each consequence that is switched
// off. Precondition: the node is open.
void add_changes(const LocalNode& node, const sqlite::ChangeReport& report,
                 results::ResultsJson::Envelope& envelope);

// Whether a write can be undone. Same precondition.
bool has_history(const LocalNode& node);

}  // namespace rqlite::http
