// etcd-load: one load on any server of etcd's v3 API, over the product's own gRPC client. Prints
// {"begin": true} when the measured part starts and a line of results when it has ended. An error
// of any operation is a failed run: exit code 1.

#include "platform/async/sync.h"
#include "tools/etcd-load/loads.h"
#include "tools/load/program.h"

namespace tripod::load {
namespace {

constexpr std::chrono::seconds preparation_max{120};
constexpr Milliseconds operation_time_max{1};  // on average, of a run that is counted in operations

Task<void> run_load(Bench* bench) {
  if (auto connected = co_await bench->fleet.connect(); !connected) {
    bench->failed("connecting", connected.error());
    co_return;
  }
  switch (bench->options.kind) {
    case Kind::put:
    case Kind::get:
    case Kind::list:
    case Kind::mix: co_await run_unary(bench); break;
    case Kind::watch: co_await run_watch(bench); break;
    case Kind::lease: co_await run_lease(bench); break;
  }
}

Result<bool> run(linux_os::Machine& machine, const Options& options) {
  const os::World world = machine.world();
  auto tls = TRY(make_tls(world, options));
  Fleet fleet(world, options, tls);
  Report report;
  Bench bench{options, world, fleet, report, [&] {
                print_line(R"({"begin":true})");
                report.begin(world.clock.now());
              }};
  Scope running(machine.loop());
  Scope closing(machine.loop());
  const Duration limit = 3 * std::chrono::seconds(options.seconds) + preparation_max +
                         options.operations * operation_time_max;
  auto guard = world.clock.call_at(world.clock.now() + limit, [&] {
    report.failed("the run", "no end in sight");
    running.cancel();
  });
  running.spawn(run_load(&bench));
  running.when_idle([&] {
    closing.spawn(fleet.drain());
    closing.when_idle([&] { machine.loop().stop(); });
  });
  machine.loop().run();
  print_line(report.to_json(name_of(options.kind)));
  return report.errors() == 0 && report.operations() > 0;
}

}  // namespace
}  // namespace tripod::load

int main(int count, char** values) {
  using namespace tripod;
  return load::run_program("etcd-load", std::span(values, static_cast<std::size_t>(count)),
                           load::usage(), load::parse_options, load::run);
}
