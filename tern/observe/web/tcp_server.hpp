#pragma once
// The platform's TCP server, under the names that the HTTP servers use.

#include "tern/platform/posix/tcp_server.hpp"

namespace tern::observe::web {

using platform::posix::Conversation;
using platform::posix::TcpCounters;
using platform::posix::TcpServer;

}  // namespace tern::observe::web
