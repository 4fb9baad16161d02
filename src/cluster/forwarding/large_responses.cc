#include "cluster/forwarding/large_responses.h"

#include <optional>
#include <utility>

#include "common/base/thread.h"

namespace rqlite::forwarding {

std::shared_ptr<LargeResponses::Stream> LargeResponses::open(
    std::unique_ptr<net::BodyStream> body, std::function<void()> give_up,
    const std::function<Permit()>& take_permit) {
  bool has_room = false;
  {
    MutexLock lock(mutex_);
    running_++;
    has_room = room_ > 0;
    if (has_room) room_--;
  }
  Permit permit = has_room || !take_permit ? nullptr : take_permit();
  std::shared_ptr<Stream> stream(
      new Stream(*this, has_room, std::move(permit), std::move(body), std::move(give_up)));
  std::optional<Thread> thread = Thread::try_start("forward", [stream] { stream->run(); });
  if (thread) {
    thread->detach();
  } else {
    // No thread can be started: the client gets an incomplete response.
    stream->give_up_();
    stream->leave();
  }
  return stream;
}

void LargeResponses::leave(bool had_room) {
  MutexLock lock(mutex_);
  if (had_room) room_++;
  if (--running_ == 0) none_.notify_all();
}

void LargeResponses::wait() {
  MutexLock lock(mutex_);
  while (running_ > 0) none_.wait(mutex_);
}

LargeResponses::Stream::Stream(LargeResponses& all, bool has_room, Permit permit,
                               std::unique_ptr<net::BodyStream> body, std::function<void()> give_up)
    : all_(all),
      has_room_(has_room),
      give_up_(std::move(give_up)),
      permit_(std::move(permit)),
      body_(std::move(body)) {}

void LargeResponses::Stream::write(Bytes piece, Resume resume) {
  {
    MutexLock lock(mutex_);
    piece_ = std::move(piece);
    resume_ = std::move(resume);
  }
  changed_.notify_one();
}

void LargeResponses::Stream::end(bool whole) {
  {
    MutexLock lock(mutex_);
    ended_ = true;
    whole_ = whole;
  }
  changed_.notify_one();
}

void LargeResponses::Stream::run() {
  while (true) {
    Bytes piece;
    Resume resume;
    {
      MutexLock lock(mutex_);
      while (!resume_ && !ended_) changed_.wait(mutex_);
      if (!resume_) {
        // Without finish(), the client notices that the response is incomplete.
        if (whole_) body_->finish();
        break;
      }
      piece = std::move(piece_);
      resume = std::exchange(resume_, nullptr);
    }
    // The client is gone: the other node can stop sending.
    if (!body_->write(piece)) give_up_();
    resume();
  }
  leave();
}

void LargeResponses::Stream::leave() {
  body_.reset();
  permit_.reset();
  all_.leave(has_room_);
}

}  // namespace rqlite::forwarding
