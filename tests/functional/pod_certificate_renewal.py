"""A pod's certificate is renewed while it serves TLS. This takes over five minutes, because the API allows no earlier beginRefreshAt."""

import time

from pod_certificates import certificates_in, connect, import_tls_image, publish, read, start_tls_pair
from pod_features import restart_server
from pod_lab import Boards, fresh_namespace, status
from pod_signer import SIGNER, Signer, bundle, requests_in, stamp

PLACE, SECONDS_MAX = Boards(1), 900
AGE, REFRESH_AFTER = 280, 600


def test_a_certificate_is_renewed_across_a_restart_of_the_server(t):
    namespace, signer = fresh_namespace(t), Signer(t.folder)
    import_tls_image(t)
    publish(t, bundle("ca", signer.ca, signer=SIGNER))

    def due_soon(spec):
        return signer.issued(spec, AGE, refresh_after=REFRESH_AFTER) if spec["podName"] == "server" else signer.issued(spec)

    def requests():
        return t.get(f"{requests_in(namespace)}?fieldSelector=spec.podName%3Dserver")["items"]

    def is_served(chain):
        done = connect(t, namespace, address)
        return done.code == 0 and chain in certificates_in(done.out)
    with signer.serving(t.api(), namespace, due_soon):
        address = start_tls_pair(t, namespace)
    issued = requests()[0]["status"]
    first = issued["certificateChain"]
    files = read(t, namespace, "server", "/keys/own.pem")
    restart_server(t)
    t.eventually("the node asks again", lambda: len(requests()) == 2, 480, 1)
    assert stamp(time.time()) >= issued["beginRefreshAt"]
    time.sleep(3)  # a server that dies before it has recorded the request asks anew
    restart_server(t)  # while the request is open, and only the node has its key
    t.eventually("the first certificate serves meanwhile", lambda: is_served(first))
    signer.answer_open_requests(t.api(), namespace, signer.issued)
    second = signer.answered[-1]["status"]["certificateChain"]
    t.eventually("the second certificate is served", lambda: is_served(second), 120, 2)
    assert read(t, namespace, "server", "/keys/own.pem").removesuffix(second) != files.removesuffix(first), "the key is the same"
    assert len(requests()) == 2 and status(t, namespace, "server")["containerStatuses"][0]["restartCount"] == 0
