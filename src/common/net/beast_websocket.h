#pragma once

#include <functional>
#include <memory>

#include "common/base/bytes.h"
#include "common/base/memory_budget.h"
#include "common/net/websocket.h"

namespace rqlite::net {

class Socket;

// Runs Beast's WebSocket over `socket`, whose handshake is answered; `received` came after that.
// Calls `then` on the socket's thread. `budget` must outlive the WebSocket, which releases
// `companion` when it is destroyed.
void open_websocket(std::unique_ptr<Socket> socket, Bytes received, MemoryBudget& budget,
                    std::shared_ptr<const void> companion,
                    std::function<void(std::shared_ptr<WebSocket>)> then);

}  // namespace rqlite::net
