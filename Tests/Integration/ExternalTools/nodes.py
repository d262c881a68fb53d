"""A cluster and an HTTP client for the checks that look at Mneme as other people's tools do."""
import contextlib
import json
import sys
import urllib.error
import urllib.request
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import Cluster, Sandbox, until

OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def fetch(url, method="GET", body=None, headers=None):
    """Returns status, headers and body, whatever the status is. A body that is not bytes is sent as JSON."""
    headers = dict(headers or {})
    if body is not None and not isinstance(body, bytes):
        body, headers["Content-Type"] = json.dumps(body).encode(), "application/json"
    try:
        answer = OPENER.open(urllib.request.Request(url, body, headers, method=method), timeout=60)
    except urllib.error.HTTPError as error:
        answer = error
    with answer:
        is_endless = method == "GET" and answer.headers.get_content_type() == "text/event-stream"
        return answer.status, answer.headers, answer.read1() if is_endless else answer.read()


@contextlib.contextmanager
def ready_cluster(mneme, count):
    """Yields a cluster that accepts every write, with the `urls` of its nodes."""
    with Sandbox(mneme=mneme) as sandbox:
        cluster = Cluster(sandbox, [[]] * count)
        cluster.urls = [f"http://{node.endpoint}" for node in cluster.nodes]
        for url in cluster.urls:
            until("a write that needs the newest level",
                  lambda: fetch(url + "/cluster/v1/access", "PUT", {"required": False})[0] != 503)
        yield cluster
