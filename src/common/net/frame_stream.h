#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>

#include "common/base/bytes.h"
#include "common/base/result.h"
#include "common/base/status.h"

namespace rqlite::net {

// A frame on the wire:
//
//   bytes  content
//   4      size of the content, little-endian
//   …      the content, which may be empty
inline constexpr std::size_t kFrameHeadBytes = 4;

// Splits a stream of bytes, received in arbitrary pieces, into frames. The buffer for an incomplete
// frame grows with the received bytes, not to the size that the frame announces.
class FrameReader {
 public:
  // `frame_bytes_max` limits the content of a frame.
  explicit FrameReader(std::size_t frame_bytes_max) : frame_bytes_max_(frame_bytes_max) {}

  // Removes the next frame from the front of `bytes` and returns its content, or nullopt if all
  // bytes are used and more are needed. kInvalid: the frame is too large, and the rest of the
  // stream cannot be read.
  Result<std::optional<Bytes>> take(BytesView& bytes);

 private:
  const std::size_t frame_bytes_max_;
  char head_[kFrameHeadBytes];
  std::size_t head_bytes_ = 0;  // received so far
  Bytes begun_;                 // the content received so far
};

class Socket;

// Sends and receives frames over a socket. Prefers timely to reliable delivery: a frame that cannot
// be written at once and does not fit the queue is refused, and closing the stream drops the queue.
// Frames that arrive are complete, in order, and delivered once.
//
// There are no heartbeats. TCP detects a dead peer within about Options::silence_max, but not one
// that hangs.
//
// Threads: any. A thread that sends writes what it can at once. The socket's thread writes the rest
// and does all reading, so it must run until OnClosed was called: close a stream before the client
// that the socket belongs to. The stream has ended when that client is closed.
class FrameStream {
 public:
  struct Options {
    // Limits frames in both directions; less than 4 GiB. Both ends should agree, because a stream
    // closes when it receives a larger frame.
    std::size_t frame_bytes_max = 64 << 20;
    // Limits the queue of unwritten frames. An empty queue accepts any frame.
    std::size_t waiting_bytes_max = 64 << 20;
    // The longest time without any packet from the peer's system.
    std::chrono::seconds silence_max{10};
    // If nothing more waits to be read, the socket's thread does the work that OnFrame offers it:
    // see base/inline_commit.h.
    bool accepts_work = false;
  };
  // Both run on the socket's thread, one at a time. They must not block, may call or destroy the
  // stream, and are destroyed after OnClosed was called.
  using OnFrame = std::function<void(Bytes frame)>;
  // Called once, after the socket was closed and after all other callbacks. Ok: close() was called.
  // kInvalid: the peer sent an invalid frame. kUnavailable: the peer closed the connection, or it
  // broke.
  using OnClosed = std::function<void(const Status& why)>;

  // `received` was already read from the socket. Nothing else may use the socket.
  FrameStream(std::unique_ptr<Socket> socket, BytesView received, Options options);
  // Calls close(). OnClosed is still called afterwards.
  ~FrameStream();
  FrameStream(const FrameStream&) = delete;
  FrameStream& operator=(const FrameStream&) = delete;

  // Starts reading. Must be called once. On the socket's thread, it returns before any callback
  // runs.
  void start(OnFrame on_frame, OnClosed on_closed);

  // Writes or queues `head` and `body` as one frame, without waiting for the peer. Returns false if
  // the frame is too large, the queue is full, or the stream is closed.
  bool send(BytesView head, BytesView body = {});

  // Stops sending and receiving, except for a frame that is just being passed to OnFrame. The peer
  // sees the end of the connection.
  void close();

  // Bytes that send() has queued and that are not written yet.
  [[nodiscard]] std::size_t waiting_bytes() const;
  // TCP's current estimate of the round-trip time; nullopt if unknown or the stream is closed.
  [[nodiscard]] std::optional<std::chrono::microseconds> round_trip() const;

 private:
  class Impl;
  const std::shared_ptr<Impl> impl_;
};

}  // namespace rqlite::net
