"""The application of boards_services behind config/ingress/ as it stands, on three emulated x86-64 boards: conda-forge has Traefik for no
ARM processor. A laptop asks at the load balancer's address and by Ingress while each board loses its power. Prints the longest gaps."""

import ingress
import pod_steps
from emulated_boards import SEGMENT, Options
from pod_steps import READY_SECONDS, apply, get, kubectl
from web_steps import BALANCED, OVERRIDES, PORT, Laptop, laptop_of, lose_each_board, start_application

ON_REQUEST = True
TEST_SECONDS_MAX = 1800
ENTRANCE, HOST = BALANCED + 1, "shop.home.arpa"  # Traefik gets the pool's second address
OPTIONS = Options(boards=("qemu-q35",) * 3, pods=True, forwards=((BALANCED, PORT), (ENTRANCE, 80)), overrides=OVERRIDES)


def visitor_of(t):
    return Laptop(f"{t.cluster.prefix}{ENTRANCE}", 80, HOST)


def test_the_application_is_reached_by_ingress(t):
    start_application(t)
    pod_steps.import_image(t, ingress.image_name(), image=ingress.traefik_image(t.folder))
    kubectl(t, "apply", "--validate=false", "-f", ingress.MANIFESTS / "traefik.yaml")
    backend = {"service": {"name": "app", "port": {"number": PORT}}}
    apply(t, {"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": {"name": "shop"},
              "spec": {"rules": [{"host": HOST, "http": {"paths": [{"path": "/", "pathType": "Prefix", "backend": backend}]}}]}})
    pod_steps.wait_on_each_board(t, "traefik")
    t.eventually("the Ingress shows its address", lambda: get(t, "ingress", "shop")["status"]["loadBalancer"].get("ingress", [{}])[0]
                 .get("ip") == f"{SEGMENT}{ENTRANCE}", READY_SECONDS, 2)
    t.eventually("the laptop gets the page", visitor_of(t).answered, READY_SECONDS, 1)
    assert not Laptop(visitor_of(t).address, 80, "other.home.arpa").answered()


def test_it_answers_both_ways_while_each_board_is_dead_in_turn(t):
    lose_each_board(t, {"by its address": laptop_of(t), "by Ingress": visitor_of(t)}, ("db", "app", "traefik"))
