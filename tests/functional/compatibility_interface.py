"""The JSON fields, metrics, defaults, exit codes, and routes of management API and console that a release had still exist
(tests/compat/interface.txt). The tests share the cluster of the first one."""

import released_defaults
import released_exit_codes
import released_interface
from console_client import Console
from managed_lab import Place
from released_board import check_kept, released

PLACE, CLUSTER, LONG = Place(2), False, True


def test_json_fields_remain_with_their_types(t):
    missing = released("json") - released_interface.observe(t)
    assert not missing, sorted(missing)


def test_metrics_remain(t):
    undeclared = released("metric") - released_interface.declared_metrics()

    def are_served():
        missing = undeclared - released_interface.served_metrics(t.cluster)
        assert not missing, sorted(missing)
        return True
    t.cluster.until("the board serves the metrics whose names it composes", are_served)


def test_settings_keep_their_defaults(t):
    check_kept("default", released_defaults.setting_defaults(t, t.cluster.adopted_ini))


def test_certificates_keep_their_lifetimes(t):
    check_kept("lifetime", released_defaults.lifetime_defaults(t))


def check_routes(kind, request):
    """The requests are empty, so most are refused; but not in the way that an unknown route is."""
    def answer(method, path):
        return request(method, path, "{}" if method == "POST" else None)
    unknown = answer("POST", "/none")
    assert unknown[0] == 404 and unknown == answer("GET", "/other"), unknown
    missing = [line for line in sorted(released(kind)) if answer(*line.split()[1:]) == unknown]
    assert not missing, missing


def test_routes_of_the_console_remain(t):
    check_routes("console", Console(t.cluster, t.cluster.address(1)).request)


def test_routes_of_the_management_api_remain(t):
    check_routes("management", lambda *call: released_interface.management_api(t).request(*call))


def test_commands_keep_their_exit_codes(t):
    check_kept("exit", released_exit_codes.of_local_commands(t) | released_exit_codes.of_management_commands(t))
