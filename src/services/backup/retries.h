#pragma once

#include "common/base/clock.h"
#include "common/base/pause.h"
#include "common/base/result.h"
#include "common/curl/client.h"
#include "services/backup/network.h"

namespace rqlite::backup {

// Whether the same request may succeed a little later, according to the documentation of S3 and of
// Google Cloud Storage: the connection broke or was silent, or the service is too busy, has an
// internal error, or is still working on another write of the same object.
bool may_pass(const Result<curl::Response>& outcome);

// Returns a `send` that repeats a request while may_pass(), a few times, with pauses that double.
// Repeats a small request after seconds without progress. Keeps to the request's timeout. Does
// not repeat a download that has passed data on. The last two must outlive the result.
Send with_retries(Send send, const Clock& clock, Sleeper& sleeper);
Network with_retries(const Network& network, const Clock& clock, Sleeper& sleeper);

}  // namespace rqlite::backup
