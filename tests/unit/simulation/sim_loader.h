#pragma once

#include <cstddef>
#include <memory>

#include "common/base/bytes.h"
#include "common/base/file_system.h"
#include "simulation/sim_world.h"
#include "storage/command/command.h"
#include "storage/replica/propose/replacer.h"
#include "storage/snapshot/database_files.h"
#include "storage/snapshot/set_aside.h"

namespace rqlite::simulation {

// Replaces the database of all members by a file that one of them got. It does what
// replica::FileSender does, without a thread that waits for each piece.
class SimLoader final : private replica::Replacer::Log {
 public:
  // All must outlive it.
  SimLoader(SimNode& node, SimWorld& world, snapshot::SetAside& set_aside, FileSystem& files,
            const snapshot::DatabaseFiles& paths);

  // Does nothing while another file is on its way. `is_awaited`: see command::Replacement.
  void begin(const Bytes& file, bool is_awaited);
  // Sends the next piece, or cancels a file of an earlier leader.
  void work();

 private:
  class Callback;

  void put(const command::Piece& piece, std::unique_ptr<replica::WriteCallback> callback) override;
  void put(const command::Replacement& replacement,
           std::unique_ptr<replica::WriteCallback> callback) override;
  void send_next();
  void sent(const Status& status);

  SimNode& node_;
  SimWorld& world_;
  snapshot::SetAside& set_aside_;
  FileSystem& files_;
  const snapshot::DatabaseFiles& paths_;
  replica::Replacer replacer_;

  Bytes file_;  // on its way; empty: none
  command::Replacement replacement_;
  std::size_t sent_ = 0;
  bool waits_ = false;  // for the last piece, or for the entry that puts the file in place
};

}  // namespace rqlite::simulation
