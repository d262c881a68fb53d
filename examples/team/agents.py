"""Three agents, each on its own node, collect their findings in one memory. Run it with `make example`."""

import multiprocessing
import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import mnemedb
from nodes import Cluster

AGENTS = ["planner", "coder", "tester"]
FINDINGS_EACH = 20


def read(db: mnemedb.Client, id: str) -> mnemedb.Memory:
    memory = db.get(id)
    assert memory, "nobody deletes it"
    return memory


def add_finding(db: mnemedb.Client, id: str, finding: str, conditional: bool) -> None:
    while True:
        memory = read(db, id)
        time.sleep(0.01)  # A real agent asks its model here.
        try:
            db.update(id, content=f"{memory.content}\n{finding}", if_version=memory.version if conditional else None)
            return
        except mnemedb.Conflict:
            continue  # Another agent wrote first, so read again.


def collect(cluster: Cluster, title: str, conditional: bool) -> None:
    db = mnemedb.connect(cluster.endpoints(first=0))
    id = db.store(title, "Findings:").id

    def work(node: int) -> None:
        # If its node fails, the client repeats a write on the next one. It still takes effect only once.
        own = mnemedb.connect(cluster.endpoints(first=node), agent_id=AGENTS[node])
        for number in range(FINDINGS_EACH):
            add_finding(own, id, f"{AGENTS[node]} {number}", conditional)
            if conditional and node == 0 and number == 4:
                cluster.leader().kill()
                print("Killed the leader during the conditional updates")

    with ThreadPoolExecutor() as pool:
        list(pool.map(work, range(len(AGENTS))))
    findings = read(db, id).content.splitlines()[1:]
    kept = len(set(findings))
    print(f"{title}: {kept} of {len(AGENTS) * FINDINGS_EACH} findings kept, {len(findings) - kept} twice")


def write_late(endpoints: list[str], id: str) -> None:
    db = mnemedb.connect(endpoints, agent_id="planner")
    try:
        with db.lease("report", ttl_secs=2):
            os.kill(os.getpid(), signal.SIGSTOP)  # As if its laptop went to sleep.
            db.update(id, content="the planner's")
    except mnemedb.LeaseLost:
        print("Lease: the planner was paused, and its late write is refused")


def take_over(cluster: Cluster) -> None:
    db = mnemedb.connect(cluster.endpoints(first=1), agent_id="coder")
    id = db.store("Report", "nobody's").id
    planner = multiprocessing.get_context("spawn").Process(target=write_late, args=(cluster.endpoints(first=0), id))
    planner.start()
    assert planner.pid
    os.waitpid(planner.pid, os.WUNTRACED)
    try:
        with db.lease("report", wait_secs=30):
            db.update(id, content="the coder's")
    finally:
        os.kill(planner.pid, signal.SIGCONT)
        planner.join()
    print(f"Lease: the coder took over, and the report is {read(db, id).content}")


if __name__ == "__main__":
    with Cluster() as cluster:
        collect(cluster, "Plain updates", conditional=False)
        collect(cluster, "Conditional updates", conditional=True)
        take_over(cluster)
