"""Lets Prometheus watch three real nodes with the files of packaging/monitoring, and then kills them one by one.

usage: monitoring.py MNEME [--without-prometheus]   the flag checks only the names of metrics, and a trace
"""
import json
import re
import subprocess
import sys
import threading
import urllib.parse
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from nodes import fetch, ready_cluster
from processes import ROOT, Process, free_port, until

FILES = f"{ROOT}/packaging/monitoring/"
# Only a node with certificates, a model, federated stores, evicted outcomes or disconnected voters has these, or
# mneme-index.
OPTIONAL = re.compile(r"mneme_(outcomes_evicted_age|tls_|vectors|peer_|index_|cluster_voters_disconnected)")


def text(path):
    with open(path) as file:
        return file.read()


def leader_place(cluster):
    return until("a leader", lambda: json.loads(fetch(cluster.urls[0] + "/cluster/v1/status")[2])["leader_id"]) - 1


def use(cluster):
    for number, url in enumerate(cluster.urls):
        fetch(url + "/api/v1/memories", "POST", {"title": f"note {number}", "content": "a lantern"})
        fetch(url + "/api/v1/recall?context=lantern")


def check_names(cluster):
    scraped = "".join(fetch(url + "/metrics")[2].decode() for url in cluster.urls)
    served = set(re.findall(r"^(\w+)[{ ]", scraped, re.M))
    named = set(re.findall(r"\b(?:mneme|process|ai_memory)_\w+", text(FILES + "alerts.yml") + text(FILES + "dashboard.json")))
    missing = {name for name in named - served if not OPTIONAL.match(name)}
    assert named and not missing, f"no node serves {missing}"
    page = text(ROOT / "docs/reference/metrics.md")
    unlisted = [name for name in set(re.findall(r"^# TYPE ((?:mneme|process)_\w+)", scraped, re.M)) if f"`{name}`" not in page]
    assert not unlisted, f"docs/reference/metrics.md does not list {unlisted}"
    assert all(int(count) > 0 for count in re.findall(r"^mneme_raft_log_sync_seconds_count\S* (\d+)", scraped, re.M))


def check_trace(cluster):
    follower, trace = (leader_place(cluster) + 1) % 3, "7d1c0a55e3b94f2c8a6e41d09b37f5c2"
    subprocess.run(
        [cluster.sandbox.mneme, "store", "-T", "traced", "-c", "c", "--endpoints", cluster.urls[follower]], check=True,
        env={"TRACEPARENT": f"00-{trace}-5be1f07a93c2d846-01", "TRACESTATE": "a=1", "HOME": cluster.sandbox.home},
        stdout=subprocess.DEVNULL)
    line = until("the trace in the log", lambda: re.search(f".* status=201 .*trace_id={trace}.*", cluster.nodes[follower].log()))[0]
    assert 'tracestate="a=1"' in line and " leader=" in line, line
    for url in cluster.urls:
        changes = json.loads(fetch(url + "/api/v2/audit?limit=1")[2])["changes"]
        assert f" index={changes[0]['index']} " in line, (line, changes)
    print("every node knows the index of this line:", line)


def check_files(cluster):
    subprocess.run(["promtool", "check", "config", FILES + "prometheus.yml"], check=True)
    subprocess.run(["promtool", "test", "rules", ROOT / "Tests/Integration/ExternalTools/alerts-test.yml"], check=True)
    tested = text(ROOT / "Tests/Integration/ExternalTools/alerts-test.yml")
    untested = [name for name in re.findall(r"alert: (\w+)", text(FILES + "alerts.yml")) if f'"{name}"' not in tested]
    assert not untested, f"alerts-test.yml never fires {untested}"
    for url in cluster.urls:
        subprocess.run(["promtool", "check", "metrics"], input=fetch(url + "/metrics")[2], check=True)


def start_prometheus(cluster):
    """Returns a function that asks it. It has the shipped configuration, with these nodes and a faster clock."""
    targets = json.dumps([url.removeprefix("http://") for url in cluster.urls])
    configuration = re.sub(r"targets: .*", "targets: " + targets, text(FILES + "prometheus.yml")).replace("15s", "1s")
    for name, content in (("prometheus.yml", configuration),
                          ("alerts.yml", re.sub(r"for: \w+", "for: 5s", text(FILES + "alerts.yml")))):
        with open(f"{cluster.sandbox.home}/{name}", "w") as file:
            file.write(content)
    address = f"127.0.0.1:{free_port()}"
    Process(cluster.sandbox, "prometheus", f"--config.file={cluster.sandbox.home}/prometheus.yml",
            f"--storage.tsdb.path={cluster.sandbox.home}/series", f"--web.listen-address={address}")
    until("Prometheus", lambda: fetch(f"http://{address}/-/ready")[0] == 200)

    def ask(path, **query):
        answer = json.loads(fetch(f"http://{address}/api/v1/{path}?{urllib.parse.urlencode(query)}")[2])
        assert answer["status"] == "success", (query, answer)
        return answer["data"]
    return ask


def check_dashboard(ask):
    panels = json.loads(text(FILES + "dashboard.json"))["panels"]
    queries = [target["expr"] for panel in panels for target in panel.get("targets", [])]
    answered = 0
    for query in queries:
        query = query.replace("$job", "mneme").replace("$__rate_interval", "1m")
        if OPTIONAL.search(query):
            ask("query", query=query)
            continue
        until(query, lambda: any(row["value"][1] != "NaN" for row in ask("query", query=query)["result"]))
        answered += 1
    print(f"{len(queries)} queries of the dashboard are valid; the {answered} that need no option have data")


def check_alerts(cluster, ask):
    def firing():
        return {alert["labels"]["alertname"] for alert in ask("alerts")["alerts"] if alert["state"] == "firing"}

    def rules():
        return [rule for group in ask("rules")["groups"] for rule in group["rules"]]

    until("all rules evaluated", lambda: rules() and all(rule["health"] == "ok" for rule in rules()))
    # How fast this machine is, and who else fills its disk, says nothing about the rules.
    assert not {name for name in firing() if "Slow" not in name and "Disk" not in name}, firing()
    print(f"{len(rules())} rules are loaded, and quiet for a whole cluster")
    leader = leader_place(cluster)
    degraded = {"MnemeNodeDown", "MnemeFollowerSilent", "MnemeNoFailureTolerated"}
    for step, expected in ((1, degraded), (2, {"MnemeNoLeader"}), (3, {"MnemeClusterDown"})):
        cluster.nodes[(leader + step) % 3].kill()
        until(f"{expected} with {step} down", lambda: expected <= firing())
        print(f"with {step} of 3 nodes killed:", ", ".join(sorted(firing())))


with ready_cluster(sys.argv[1], 3) as cluster:
    use(cluster)
    check_names(cluster)
    check_trace(cluster)
    if sys.argv[2:] != ["--without-prometheus"]:
        check_files(cluster)
        ask, done = start_prometheus(cluster), threading.Event()

        def keep_using():
            while not done.wait(0.2):
                use(cluster)
        user = threading.Thread(target=keep_using, daemon=True)
        user.start()
        check_dashboard(ask)
        done.set()
        user.join()
        check_alerts(cluster, ask)
