#include "tests/sim/operations/machine.h"

#include <csetjmp>
#include <cstdlib>
#include <format>
#include <print>

namespace tripod::operations::sim {
namespace {

using std::chrono::microseconds;
using tripod::sim::BoardQueue;

constexpr std::uint16_t balancer_port = 6443;
/// The balancer's listener at the virtual IP stands at this port of the machine's own address.
constexpr std::uint16_t shared_balancer_port = 16443;
constexpr std::string_view pod_network = "10.244.";
constexpr Duration arp_timeout = std::chrono::seconds(3);

struct Exits {
  std::jmp_buf* target = nullptr;
  const Lan* lan = nullptr;
  std::map<const os::Executor*, Process*> processes = {};
};

Exits& exits() {
  static Exits all;
  return all;
}

/// Ends the process whose event runs, and returns to Lan::run_until().
[[noreturn]] void exit_running_process(int code, std::string_view message) {
  CHECK(exits().target != nullptr, message);
  Process& process = *exits().processes.at(exits().lan->simulation.running());
  process.machine.lan().trace(std::format("{} fatal: {}", process.host.hostname(), message));
  if (process.is_alive) {
    CHECK(process.on_fatal, message);
    process.on_fatal(code, message);
  }
  std::longjmp(*exits().target, 1);  // NOLINT: see run_until()
}

bool is_own(std::string_view ip) {
  return ip == "::" || ip == "0.0.0.0" || ip.starts_with("127.");
}

}  // namespace

// The linker puts these in the place of fatal() and fatal_data_lost() (CMakeLists.txt).
[[noreturn]] void simulated_fatal(std::string_view message) asm("__wrap_" FATAL_SYMBOL);
[[noreturn]] void simulated_data_loss(std::string_view message) asm("__wrap_" DATA_LOST_SYMBOL);

void simulated_fatal(std::string_view message) {
  constexpr int exit_software = 70;
  exit_running_process(exit_software, message);
}

void simulated_data_loss(std::string_view message) {
  exit_running_process(exit_data_lost, message);
}

Lan::Lan() {
  if (std::getenv("TRIPOD_TRACE") == nullptr) return;
  simulation.set_trace_observer([](MonotonicTime when, std::string_view line) {
    const std::chrono::duration<double> time = when.time_since_epoch();
    std::println(stderr, "{:10.3f} {}", time.count(), line);
  });
}

bool Lan::run_until(const std::function<bool()>& done, Duration limit) {
  const MonotonicTime end = now() + limit;
  std::jmp_buf target;
  exits().target = &target;
  exits().lan = this;
  setjmp(target);  // NOLINT: an exit leaves the stack of its process behind, as a real one does
  const bool is_done = simulation.run_until(done, end - now());
  exits().target = nullptr;
  return is_done;
}

void Lan::run_for(Duration duration) {
  run_until([] { return false; }, duration);
}

Machine* Lan::machine_at(std::string_view ip) const {
  std::string own(ip);
  if (ip == virtual_ip) {
    const std::string prefix(virtual_prefix);
    own = segment.neighbour(prefix);
    if (!std::ranges::contains(segment.holders(prefix), own)) return nullptr;
  }
  const auto found = std::ranges::find(machines, own, &Machine::ip);
  return found != machines.end() && (*found)->is_on() ? *found : nullptr;
}

void Lan::update_links() {
  links.heal();
  for (const Machine* off : machines) {
    if (off->is_on()) continue;
    for (const Machine* other : machines) {
      links.cut(off->ip(), other->ip());
      links.cut(other->ip(), off->ip());
    }
  }
}

Routes::Routes(Machine& machine, BoardQueue& queue, os::Clock& clock)
    : machine_(machine), clock_(clock), host_(machine.lan().fabric, queue, machine.ip()) {}

Result<std::unique_ptr<os::Listener>> Routes::listen(const os::Address& address, Accept accept) {
  os::Address bound = address;
  if (is_own(address.ip) || address.ip.starts_with(pod_network)) bound.ip = machine_.ip();
  if (address.ip == virtual_ip) {
    CHECK(address.port == balancer_port);
    bound = {machine_.ip(), shared_balancer_port};
  }
  return host_.listen(bound, std::move(accept));
}

std::unique_ptr<os::Operation> Routes::connect(const os::Address& address, Connected done) {
  const Machine* target = is_own(address.ip) ? &machine_ : machine_.lan().machine_at(address.ip);
  if (target == nullptr) {
    return clock_.call_at(clock_.now() + arp_timeout, [address, done = std::move(done)]() mutable {
      done(fail(ErrorCode::unavailable, address.to_string() + ": no route to host"));
    });
  }
  const bool is_shared = address.ip == virtual_ip && address.port == balancer_port;
  return host_.connect({target->ip(), is_shared ? shared_balancer_port : address.port},
                       std::move(done));
}

Process::Process(Machine& owner, const std::string& name)
    : machine(owner),
      queue(owner.lan().simulation),
      storage_lane(queue, microseconds(200), microseconds(5000)),
      log_lane(queue, microseconds(200), microseconds(5000)),
      crypto_lane(queue, microseconds(500), microseconds(2000)),
      entropy(owner.lan().random()),
      host(owner.lan().simulation, name) {
  exits().processes[&queue] = this;
}

os::World Process::world() {
  return {queue,   clock, network, machine.files(), storage_lane, log_lane, crypto_lane,
          entropy, host,  host};
}

void Process::kill() {
  if (!std::exchange(is_alive, false)) return;
  queue.power_off();
  queue.set_paused(true);
  // Not at once, because the caller may be in the midst of this process's event.
  machine.lan().simulation.at(machine.lan().now(), [this] { network.close_all(); });
}

Machine::Machine(Lan& lan, std::string ip)
    : lan_(lan), ip_(std::move(ip)), disk_(ip_, lan.random()) {
  lan.machines.push_back(this);
  lan.update_links();
  files_.set_observer([this](const std::string& path) {
    if (is_on_ && !path.contains("/log/")) lan_.before_file_change(*this);
  });
}

void Machine::power_on() {
  if (std::exchange(is_on_, true)) return;
  lan_.trace(std::format("== {} is switched on", ip_));
  disk_.crash();
  lan_.update_links();
  boot();
}

void Machine::cut_power() {
  if (!std::exchange(is_on_, false)) return;
  lan_.trace(std::format("== {} loses its power", ip_));
  lan_.update_links();
  disk_.cut_power();
  for (Process& process : processes_) process.kill();
  if (!processes_.empty())
    tripod::sim::SimAddresses(lan_.segment, processes_.back().clock, ip_).end(true);
}

Process& Machine::start_process(std::string_view name) {
  CHECK(is_on_);
  return processes_.emplace_back(*this, std::format("{}/{}", ip_, name));
}

Bytes Machine::read(const std::string& path) const {
  const auto file = disk_.find(path);
  return file ? Bytes(file->content()) : Bytes();
}

}  // namespace tripod::operations::sim
