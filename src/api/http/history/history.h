#pragma once

#include "api/http/routing/operation.h"

namespace rqlite::http {

// GET /db/history: lists the recorded writes, newest first.
Operation list_history_operation();

// DELETE /db/history: erases the history of all members, and the deleted data in their other files.
// Answers once the leader is done, and records again. In erasure.cc.
Operation erase_history_operation();

// GET /db/history/jobs: lists the jobs with their progress.
Operation list_jobs_operation();

// DELETE /db/history/jobs/<id>: cancels a job.
Operation cancel_job_operation();

}  // namespace rqlite::http
