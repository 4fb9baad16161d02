#pragma once

#include <memory>
#include <span>
#include <string_view>

#include "api/http/local_node.h"
#include "common/net/message.h"

namespace rqlite::http {

// A file built into the program: one of the console's, or the licenses.
struct EmbeddedFile {
  std::string_view name;  // "console/index.html"
  std::string_view content;
};

// All embedded files, sorted by name. The build makes them from src/api/http/console and
// licenses.txt.
std::span<const EmbeddedFile> embedded_files();

// `/` and `/console`: redirect to the console, for any method.
void root(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);
void console_root(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// `/console/` and below: the page and its files, which are built into the program.
void console(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

// GET /licenses.
void licenses(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply);

}  // namespace rqlite::http
