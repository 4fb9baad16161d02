#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "api/http/local_node.h"
#include "api/http/routing/operation.h"
#include "common/base/file_system.h"
#include "common/net/message.h"
#include "storage/sqlite/connection.h"

namespace rqlite::http {

// GET /db/backup: sends a consistent copy of the leader's database, as a file or as SQL text, at
// the client's pace, while writes continue.
Operation backup_operation();
// GET /db/backup?noleader: sends a copy of this node's database.
void local_backup(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// Gets the bytes so far, before compression, and their total or 0. An error ends the backup.
using OnBackupProgress = std::function<Status(std::uint64_t done, std::uint64_t total)>;
// Answers a request for /db/backup from a copy of the database, and blocks meanwhile. After an
// error, the response is cut short or has not begun. It does not count as the node's last backup.
using BackupOfCopy = std::move_only_function<Status(File&, sqlite::Connection&, OnBackupProgress)>;
// Empty if the request is invalid; then it is answered.
BackupOfCopy accept_backup_of_copy(LocalNode& node, net::Request& request,
                                   const std::shared_ptr<net::Reply>& reply);

// POST /snapshot: takes a snapshot of this node's database.
void snapshot(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// POST /reap: removes old snapshots. Each snapshot replaces the one before, so there are none.
void reap(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
