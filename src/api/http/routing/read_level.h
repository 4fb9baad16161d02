#pragma once

#include <string_view>

#include "common/base/clock.h"
#include "common/net/message.h"
#include "storage/execution/query.h"
#include "storage/replica/members/cluster_member.h"

namespace rqlite::http {

// The consistency level that the parameter `level` asks for.
execution::Level level_of(const net::Parameters& parameters, replica::ClusterMember& member);
// The same for the value of that parameter.
execution::Level level_named(std::string_view name, replica::ClusterMember& member);

bool asks_for_strong(const net::Parameters& parameters);
// Turns a strong read into a linearizable one, which sees the same and needs no entry in the log.
// Also changes the query, for a leader that gets the request.
void ask_for_linearizable(net::Request& request);

// How long a linearizable read waits for the leader to be confirmed.
Nanos linearizable_timeout_of(const net::Parameters& parameters);

}  // namespace rqlite::http
