#pragma once
// Every bound of the HTTP stack, in one place. Servers may lower them by configuration.

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace tripod::http {

struct Limits {
  std::size_t connections_max = 4096;  // at this server; platform/quota says who has how many
  std::size_t streams_per_connection_max =
      250;  // HTTP/2 SETTINGS_MAX_CONCURRENT_STREAMS, as Go's default
  std::size_t streams_of_stranger_max = 32;  // the same, for who has shown no certificate
  std::size_t header_bytes_max = 64 * 1024;  // names and values of one message
  std::size_t header_fields_max = 100;
  std::size_t body_bytes_max = 3 * 1024 * 1024;     // of one request, as kube-apiserver
  std::size_t stream_queue_bytes_max = 256 * 1024;  // write() waits above this
  // HTTP/2: what a peer may send on a stream before somebody read it.
  std::int32_t stream_window_bytes = 64 * 1024;
  std::chrono::seconds header_timeout{10};  // from accept or previous response to a whole head
  std::chrono::seconds body_timeout{60};    // HTTP/1: from a whole head to a whole request
  std::chrono::seconds stall_timeout{120};  // for a peer to take 256 KiB that wait for it
  // HTTP/2: a peer that owes a body, or that an answer waits for, moves so many bytes in that time.
  std::chrono::seconds pace_interval{10};
  std::size_t pace_bytes_min = 10 * 1024;
  std::chrono::seconds idle_timeout{180};   // a connection without streams
  std::chrono::seconds ping_interval{120};  // of silence on a busy HTTP/2 connection
  std::chrono::seconds ping_timeout{20};    // for the answer
};

}  // namespace tripod::http
