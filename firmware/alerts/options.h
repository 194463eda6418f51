#pragma once
// Whom a board tells what is wrong, and when.

#include <chrono>
#include <string>

#include "platform/https/outgoing.h"

namespace tripod::alerts {

struct Options {
  std::string webhook;                          // http or https; empty: nobody is told
  std::string format = "alertmanager";          // a row of formats.cpp
  std::string webhook_ca_file;                  // empty: those of `outgoing`
  std::chrono::milliseconds patience{180'000};  // so long a thing has to last
  std::string heartbeat_url;
  std::chrono::milliseconds heartbeat_interval{300'000};
  https::Outgoing outgoing = {};
  std::string local_ca_file = {};  // trusted for local names; it need not exist

  friend bool operator==(const Options&, const Options&) = default;
};

}  // namespace tripod::alerts
