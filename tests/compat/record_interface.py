#!/usr/bin/env python3
"""Adds a release's JSON fields, metrics, defaults, exit codes, rules for Prometheus, and routes of management API and console to
interface.txt. Needs root."""

import recorder
import released_board
import released_defaults
import released_exit_codes
import released_interface
from managed_lab import Place


def record(options, folder):
    with recorder.on_machines(Place(2), options.binary, folder) as t:
        lines = released_interface.observe(t) | released_interface.served_metrics(t.cluster)
        lines |= released_defaults.setting_defaults(t, t.cluster.adopted_ini) | released_defaults.lifetime_defaults(t)
        lines |= released_exit_codes.of_local_commands(t) | released_exit_codes.of_management_commands(t)
    lines |= released_defaults.flag_defaults(options.binary) | released_exit_codes.of_the_server(options.binary, folder / "server")
    for declared in (released_interface.declared_metrics, released_interface.declared_routes, released_interface.declared_names,
                     released_defaults.rules):
        lines.update(declared(options.commit))
    released_board.extend_interface(lines)


if __name__ == "__main__":
    recorder.main(record, __doc__)
