#include "simulation/sim_loader.h"

#include <utility>

#include "simulation/sim_node.h"

namespace rqlite::simulation {
namespace {

constexpr std::size_t kPieceBytes = 12 << 10;

std::unique_ptr<replica::WriteCallback> ignored() {
  return replica::on_done([](const Status&) {});
}

Status write_file(FileSystem& files, const std::string& path, BytesView content) {
  Result<std::unique_ptr<File>> file = files.open(path, FileSystem::Open::kCreateOrTruncate);
  if (!file.ok()) return file.error();
  return (*file)->write(0, content);
}

}  // namespace

SimLoader::SimLoader(SimNode& node, SimWorld& world, snapshot::SetAside& set_aside,
                     FileSystem& files, const snapshot::DatabaseFiles& paths)
    : node_(node),
      world_(world),
      set_aside_(set_aside),
      files_(files),
      paths_(paths),
      replacer_(static_cast<replica::Replacer::Log&>(*this), set_aside, files, paths, world.clock) {
}

void SimLoader::begin(const Bytes& file, bool is_awaited) {
  if (!file_.empty()) return;
  const std::string path = paths_.scratch() + "/received";
  if (!write_file(files_, path, file).ok()) return;
  replacement_ = {.is_awaited = is_awaited, .origin = is_awaited ? "7 earlier\n" : ""};
  if (node_.members().voters.size() + node_.members().learners.size() <= 1) {
    return replacer_.replace(path, command::kLevelMax, false, ignored(), replacement_);
  }
  if (!set_aside_.take(path, command::kLevelMax, replacement_).ok()) return;
  file_ = file;
  sent_ = 0;
  waits_ = false;
}

void SimLoader::work() {
  if (file_.empty()) {
    if (node_.leads()) replacer_.give_up_orphan(node_.database().incoming());
  } else if (!waits_) {
    send_next();
  }
}

void SimLoader::send_next() {
  waits_ = true;
  if (sent_ < file_.size()) {
    const command::Piece piece{replacement_.file, sent_,
                               BytesView(file_).substr(sent_, kPieceBytes)};
    sent_ += piece.bytes.size();
    return put(piece, replica::on_done([this](const Status& status) { sent(status); }));
  }
  put(replacement_, replica::on_done([this, file = replacement_.file](const Status& status) {
        replica::release_file(set_aside_, file, /*has_pieces=*/true, status);
        file_.clear();
      }));
}

void SimLoader::sent(const Status& status) {
  waits_ = false;
  if (status.ok() || !node_.runs()) return;
  file_.clear();
  set_aside_.let_go(replacement_.file);
  put(command::Piece{replacement_.file, 0, {}}, ignored());
}

void SimLoader::put(const command::Piece& piece, std::unique_ptr<replica::WriteCallback> callback) {
  if (node_.runs()) node_.proposer().real().put(piece, std::move(callback));
}

void SimLoader::put(const command::Replacement& replacement,
                    std::unique_ptr<replica::WriteCallback> callback) {
  if (node_.runs()) node_.proposer().real().put(replacement, std::move(callback));
}

}  // namespace rqlite::simulation
