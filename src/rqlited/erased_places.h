#pragma once

#include <string>

#include "services/cdc/service.h"
#include "services/history/eraser.h"
#include "services/queue/write_queue.h"
#include "storage/replica/store.h"

namespace rqlite::rqlited {

// The files of a data directory, beside those of history, in which deleted data stays until an
// erasure. `changes` is null without change data capture. All must outlive the eraser's thread.
history::Eraser::Options erased_places(const std::string& directory, replica::Store& store,
                                       queue::WriteQueue& queue, cdc::Service* changes);

}  // namespace rqlite::rqlited
