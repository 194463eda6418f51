#pragma once
// A process between this one and the pipes of a program that is not trusted.
//
// splice(2) and sendfile(2) hold a pipe's lock while they wait for their other side, such as a
// silent socket or a stalled mount. Meanwhile every read, write or close of that pipe waits beyond
// the reach of signals, O_NONBLOCK or not. So an event loop must not touch such a pipe. The program
// cannot get sockets instead, because /dev/stdout cannot be opened on one.

namespace tripod::linux_os {

/// The relay has sockets as its standard streams, and the program's three pipes from here on.
inline constexpr int first_relayed_pipe = 3;

/// Blocks until `from` has ended, or `to` takes no more.
void copy_until_end(int from, int to);

/// All that the relay process does. It ends when the sockets of both outputs have been closed.
[[noreturn]] void run_stream_relay();

}  // namespace tripod::linux_os
