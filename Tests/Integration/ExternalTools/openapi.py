"""Holds three real nodes to the OpenAPI document that they serve.

usage: openapi.py MNEME           calls every operation by its name, and checks each request and answer
       openapi.py MNEME --write   writes docs/openapi.json

The check is stricter than a client has to be: a member of an answer that the document does not name is an error.
"""
import datetime
import http.server
import itertools
import json
import socket
import sys
import threading
import urllib.parse
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from nodes import fetch, ready_cluster
from processes import ROOT, Node, free_port, until

TYPES = {"string": [str], "integer": [int], "number": [int, float], "boolean": [bool], "array": [list],
         "object": [dict], "null": [type(None)]}
# They need a model and a federated store, so only their refusals are seen here.
NEVER_SUCCEED = {"checkDuplicate", "forgetPeer"}


class Caller:
    def __init__(self, urls):
        self.urls, self.headers, self.succeeded, self.called, self.faults = itertools.cycle(urls), {}, set(), set(), []
        self.document = json.loads(fetch(urls[0] + "/api/v2/openapi.json")[2])
        self.operations = {
            operation["operationId"]: (method.upper(), path, operation)
            for path, methods in self.document["paths"].items() for method, operation in methods.items()}

    def resolved(self, part):
        if "$ref" not in part:
            return part
        _, _, kind, name = part["$ref"].split("/")
        return self.document["components"][kind][name]

    def problems(self, schema, value, place):
        schema = self.resolved(schema)
        if "anyOf" in schema:
            return min((self.problems(option, value, place) for option in schema["anyOf"]), key=len)
        types = schema.get("type", list(TYPES))
        if not any(type(value) in TYPES[name] for name in ([types] if isinstance(types, str) else types)):
            return [f"{place}: {value!r} is not {types}"]
        if value not in schema.get("enum", [value]):
            return [f"{place}: {value!r} is none of {schema['enum']}"]
        if type(value) in (int, float) and not schema.get("minimum", value) <= value <= schema.get("maximum", value):
            return [f"{place}: {value} is out of range"]
        if isinstance(value, str) and schema.get("format") == "date-time":
            datetime.datetime.strptime(value[:19], "%Y-%m-%dT%H:%M:%S")
        if isinstance(value, list) and "items" in schema:
            return [problem for item in value for problem in self.problems(schema["items"], item, place + "[]")]
        if not isinstance(value, dict) or "type" not in schema:
            return []
        found = [f"{place}.{name} is missing" for name in schema.get("required", []) if name not in value]
        for name, member in value.items():
            inner = schema.get("properties", {}).get(name, schema.get("additionalProperties"))
            if inner is None:
                found.append(f"{place}.{name} is not described")
            elif inner is not True:
                found += self.problems(inner, member, f"{place}.{name}")
        return found

    def __call__(self, name, body=None, /, expect=range(200, 300), **arguments):
        method, path, operation = self.operations[name]
        query, headers = {}, dict(self.headers)
        for parameter in map(self.resolved, operation["parameters"]):
            value = arguments.pop(parameter["name"].replace("-", "_"), None)
            if value is None:
                assert not parameter.get("required"), f"{name} needs {parameter['name']}"
                continue
            self.faults += self.problems(parameter["schema"], value, f"{name}?{parameter['name']}")
            text = value if isinstance(value, str) else json.dumps(value)
            if parameter["in"] == "path":
                path = path.replace("{" + parameter["name"] + "}", urllib.parse.quote(text, safe=""))
            else:
                (query if parameter["in"] == "query" else headers)[parameter["name"]] = text
        assert not arguments, f"{name} does not describe {list(arguments)}"
        assert body is not None or not operation.get("requestBody", {}).get("required"), f"{name} needs a body"
        if body is not None and not isinstance(body, bytes):
            self.faults += self.problems(operation["requestBody"]["content"]["application/json"]["schema"], body, name)
        target = next(self.urls) + path + ("?" + urllib.parse.urlencode(query) if query else "")
        status, self.answer_headers, answer = fetch(target, method, body, headers)
        assert status in expect, f"{name}: {status} {answer}"
        self.called.add(name)
        if status < 300:
            self.succeeded.add(name)
        responses = operation["responses"]
        assert status >= 300 or str(status) in responses, f"{name} does not describe {status}"
        response = self.resolved(responses.get(str(status), responses["default"]))
        if status < 300 and ("ETag" in response["headers"]) != ("ETag" in self.answer_headers):
            self.faults.append(f"{name} {status}: document and answer differ about ETag")
        media_type = self.answer_headers.get_content_type()
        schema = response["content"][media_type]["schema"]
        if media_type != "application/json":
            return answer
        answer = json.loads(answer)
        self.faults += self.problems(schema, answer, f"{name} {status}")
        return answer


def store(call, title, namespace="home", **more):
    return call("storeMemory", {"title": title, "content": "The lantern is here", "namespace": namespace, **more})


def memories(call):
    one = store(call, "lantern one", tier="short", tags=["a"], priority=7, confidence=0.5, source="user", ttl_secs=600,
                metadata={"any": [1]}, scope="collective", agent_id="ada")["id"]
    two, three, four, five = (store(call, f"lantern {word}")["id"] for word in ["two", "three", "four", "five"])
    call("storeMemories", [{"title": "bulk", "content": "c"}])
    call("storeMemory", {"title": "", "content": "c"}, expect=[400])
    call("getMemory", id="absent", expect=[404])
    link = {"source_id": one, "target_id": two, "relation": "contradicts"}
    call("linkMemories", link)
    call("getMemory", id=one, X_Consistency="linearizable")
    version = call.answer_headers["ETag"]
    call("updateMemory", {"content": "The lantern moved"}, id=one, If_Match=version, Idempotency_Key="k")
    call("updateMemory", {"content": "late"}, id=one, If_Match=version, expect=[409])
    call("deleteMemory", id=one, If_Match=version, expect=[409])
    call("listMemories", cursor=call("listMemories", limit=1, cursor="")["next"], as_agent="home")
    assert call("listMemories", order="updated", total=True)["total"] > call("listMemories", author="none")["count"]
    assert call("searchMemories", q="lantern", namespace="home", min_priority=1, since="2020-01-01")["count"]
    assert call("recall", context="lantern", explain=True, budget_tokens=999, namespace="home", subtree=True)["count"]
    assert call("recallByBody", {"context": "lantern", "tags": ["a"], "ranking": "keyword", "touch": False})["count"]
    call("checkDuplicate", {"title": "t", "content": "c"}, expect=[503])
    call("promoteMemory", id=one)
    assert call("listLinks", id=one)["links"] and call("getTimeline", source_id=one)["events"]
    assert call("walkGraph", {"source_id": one, "max_depth": 2})["memories"]
    assert call("listContradictions", namespace="home")["memories"]
    call("invalidateLink", link)
    call("invalidateLink", {**link, "relation": "supersedes"}, expect=[404])
    for status in (201, 200):
        call("registerEntity", {"canonical_name": "Ada", "namespace": "home", "aliases": ["al"]}, expect=[status])
    assert call("findEntity", alias="al")["found"] and not call("findEntity", alias="none")["found"]
    for is_dry in (True, False):
        call("archiveMemories", {"ids": [three], "reason": "old", "dry_run": is_dry})
        call("collectExpired", dry_run=is_dry)
        call("forgetMemories", {"namespace": "global", "dry_run": is_dry})
    assert call("listArchive", cursor="")["archived"] and call("getArchiveStats")["by_namespace"]
    assert not call("listArchive", q="absent", namespace="home", subtree=True)["archived"]
    exported = call("exportAll")
    call("importExport", exported, on_conflict="skip")
    call("importRows", exported)
    changed = call("listChanged", since="2020-01-01T00:00:00Z", after_id="")["memories"]
    call("pushChanges", {"sender_agent_id": "other", "memories": changed, "deletions": ["absent"]})
    call("restoreMemory", id=three)
    call("purgeArchive", older_than_days=0, namespace="global")
    call("unlinkMemories", link)
    call("consolidateMemories", {"ids": [four, five], "title": "both", "summary": "s", "namespace": "home"})
    call("deleteMemory", id=two)
    versions = call("getHistory", id=one, limit=1, before=2**40)["versions"]
    call("revertMemory", {"version": versions[0]["version"]}, id=one)
    assert call("correctMemory", {"content": "a newer fact"}, id=one)["id"] != one
    fact = call("remember", {"content": "a lasting fact"})
    assert fact["created"]
    assert call("rememberMany", {"items": [{"content": "a lasting fact"}]})["results"][0]["id"] == fact["id"]
    assert fact["id"] in call("getContext", {"namespace": "global", "query": "a lasting fact"})["ids"]
    assert call("forgetMemory", {}, id=fact["id"])["id"] == fact["id"]
    assert call("getHistory", id=two)["removed"]
    assert call("planUndo", agent_id="ada", since="2020-01-01")["steps"]
    assert call("setRetention", {"history_secs": 86400}) == call("getRetention")


def approvals(call):
    for agent in ("ada", "bo"):
        call("registerAgent", {"agent_id": agent, "agent_type": "human", "capabilities": ["review"]})
    assert call("listAgents")["agents"]
    old = store(call, "before the policy", "team/a")["id"]
    policy = {"write": "approve", "promote": "approve", "delete": "approve", "approver": {"consensus": 2}}
    call("setStandard", {"governance": policy, "parent": "home"}, ns="team/a", X_Agent_Id="ada")
    call("setStandardByBody", {"namespace": "other"})
    call("setStandardByBody", {"namespace": "team/a/**", "governance": {"write": "any", "delete": "any"}})
    for inherits in (False, True):
        call("getStandard", ns="team/a", inherit=inherits)
        call("listNamespaces", namespace="none", inherit=inherits)
    assert call("listNamespaces")["namespaces"] and call("getTaxonomy", depth=3)["tree"]["children"]
    waiting = store(call, "waits", "team/a")["pending_id"]
    call("promoteMemory", id=old, expect=[202])
    call("approve", id=waiting, X_Agent_Id="ada", expect=[202])
    call("approve", id=waiting, X_Agent_Id="bo", expect=[200])
    call("reject", id=call("deleteMemory", id=old, expect=[202])["pending_id"], X_Agent_Id="ada")
    call("updateMemory", {"priority": 9}, id=old, expect=[202])
    assert call("listPending", cursor="")["count"] == 4
    call("removePending", id=waiting)
    call("startSession", {"namespace": "team/a", "agent_id": "ada"})
    call("clearStandard", ns="team/a", X_Agent_Id="ada")
    call("clearStandardByQuery", namespace="other")


class Refuser(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_error(400)

    def log_message(self, *_):
        pass


def messages(call):
    call("notify", {"target_agent_id": "bo", "title": "t", "payload": "p", "priority": 3}, X_Agent_Id="ada")
    assert call("getInbox", agent_id="bo", unread_only=True)["messages"]
    subscriber = http.server.HTTPServer(("127.0.0.1", 0), Refuser)
    threading.Thread(target=subscriber.serve_forever, daemon=True).start()
    hooks = [call("subscribe", {"url": f"http://127.0.0.1:{subscriber.server_port}/{name}", "secret": "s", "events": "*"},
                  X_Agent_Id="ada")["id"] for name in "ab"]
    store(call, "for the subscribers")
    assert call("listSubscriptions")["subscriptions"] and call("listWebhooks")["webhooks"]
    call("resendWebhook", id=hooks[0])
    assert call("unsubscribe", id=hooks[0], X_Agent_Id="ada")["removed"]
    assert call("unsubscribeByQuery", id=hooks[1], X_Agent_Id="ada")["removed"]
    call("callMCP", {"jsonrpc": "2.0", "id": 1, "method": "tools/list"}, profile="core")
    call("callAgentMCP", {"jsonrpc": "2.0", "id": 1, "method": "tools/list"})


def node(call):
    for name in "Health Liveness Readiness Capabilities Stats Metrics MetricsV1 NodeMetrics OpenAPI Status Status Status".split():
        call("get" + name)
    assert call("getDigests", tables=True)["tables"] and call("getRowDigests", table="memories", limit=2)["rows"]
    call("setRegister", b"\0\xff", key="r", If_None_Match="*")
    call("setRegister", b"", key="r", If_None_Match="*", expect=[409])
    assert call("getRegister", key="r") == b"\0\xff"
    position = call.answer_headers["X-Mneme-Position"]
    assert position.encode() in call("watch", namespace="home/**", Last_Event_ID=position)
    call("watch", after="0" * 32, expect=[410])
    assert call("listShards")["shards"] == [] and call("findOwners", {"namespaces": ["home"]})["owners"] is None
    page = call("getFeed")
    assert page["memories"] and call("getFeed", after=page["position"], limit=5, wait=0)["restart"] is None
    assert call("getFeedQuery", {"text": "Tea"})["words"] == ["tea"]
    erasure = call("eraseMemory", {"wait_ms": 0}, id=store(call, "to erase")["id"])["erasure"]
    until("the erasure", lambda: call("getErasure", erasure=str(erasure))["complete"])
    call("eraseRecords", {"prefix": ["erased"], "key": "k", "wait_ms": 0})
    assert len(call("listErasures")["erasures"]) == len(call("listErased")["erasures"]) > 0
    erasable = call("listErasable", namespace="nobody")
    assert "have synced with this one" in erasable.pop("warning")
    assert erasable == {
        "ids": [], "moved": [], "copies": [], "derived": [], "similar_namespaces": [], "similar_spaces": [],
        "user_spaces": []}
    assert call("exportNamespace", namespace="nobody")["memories"] == []
    assert call("listSimilarPlaces", namespace="nobody") == {
        "namespaces": [], "spaces": [], "scopes": [], "user_spaces": []}
    held = {"token": call("acquireLease", {"ttl_secs": 600}, name="job")["token"]}
    call("acquireLease", {"ttl_secs": 600, "wait_secs": 0}, name="job", expect=[409])
    call("renewLease", {**held, "ttl_secs": 900}, name="job")
    assert call("listLeases")["leases"] == [call("getLease", name="job")]
    call("releaseLease", held, name="job")
    call("storeMemory", {"title": "late", "content": "c"}, If_Lease=f"job/{held['token']}", expect=[409])
    put = {"op": "put", "space": ["a"], "key": "k", "value": {"n": 1}, "ttl_secs": 600, "if_absent": True}
    call("writeRecords", {"steps": [put, {"op": "append", "space": ["b"], "bytes": "AA=="}]})
    call("writeRecords", {"steps": [put]}, expect=[409])
    assert call("readRecords", {"reads": [{"prefix": [], "filter": {"n": 1}}]})["results"][0]["records"]
    assert call("readRecords", {"reads": [{"prefix": [], "query": "lantern"}]})["results"][0]["mode"]
    call("writeRecords", {"steps": [{"op": "put", "space": ["v"], "key": "k", "value": 1, "vector": [3, 4]}]})
    assert call("readRecords", {"reads": [{"prefix": [], "vector": [1, 0], "with_vectors": True}]})["results"][0]["records"][0]["vectors"]
    assert call("listSpaces", {"prefix": [None], "limit": 1})["cursor"]
    assert call("writeRecords", {"steps": [{"op": "pop", "space": ["b"]}]})["results"][0]["record"]
    assert call("getBackup").startswith(b"manifest.json")
    call("forgetPeer", address="unknown", expect=[404])
    call("useModel", {"name": "e5-small-v2"}, expect=[409])
    assert "lack" in call("useModel", {"name": "e5-small-v2", "force": True})["warning"]
    # The next node reports its own state, and may not have applied the change yet.
    until("the next model", lambda: (call("checkModel")["next"] or "").startswith("e5-small-v2"))
    assert call("clearModel")["cleared"]
    assert call("getStatus")["model"]["nodes"]


def members(call, cluster):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        added = call("addMember", {"address": f"127.0.0.1:{silent.getsockname()[1]}", "learner": True})["id"]
        call("removeMember", id=str(added))
    joined = Node(
        cluster.sandbox, "--join", cluster.urls[0], "--raft-port", str(free_port()), "--learner", port=free_port())
    until("the learner", lambda: fetch(f"http://{joined.endpoint}/api/v1/stats")[0] == 200)
    cluster.urls.append(f"http://{joined.endpoint}")
    learner = str(joined.call("GET", "/cluster/v1/status")["node_id"])
    # The leader refuses with 409 until it has heard that the learner has caught up.
    until("the promotion", lambda: "error" not in call(
        "promoteMember", {"wait_ms": 30000}, expect=(200, 202, 409), id=learner))
    call("changeMembers", {"priorities": {learner: 1}})
    assert call("listMembers")["members"]
    call("transferLeadership", {"wait_ms": 30000})


def fleet(call, cluster):
    """Leaves the second shard stopped, so that the changes of keys that follow are 202."""
    assert call("getFleet")["id"] is None
    call("foundFleet", {"name": "s1", "addresses": cluster.urls})
    with ready_cluster(cluster.sandbox.mneme, 1) as other:
        call("addShard", {"name": "s2", "addresses": other.urls})
        with ready_cluster(cluster.sandbox.mneme, 1) as spare:
            call("addShard", {"name": "s3", "addresses": spare.urls})
        call("removeShard", name="s3")
        assert call("getStatus")["shard"]["problem"] is None
        assert call("replaceShard", {"addresses": other.urls}, name="s2")["warnings"] == []
        call("holdMoves", {"ttl_seconds": 60})
        call("releaseHold")
        call("beginMove", {"pattern": "far/**", "to": "s2", "dry_run": True})
        number = str(call("beginMove", {"pattern": "far/**", "to": "s2"})["number"])
        until("the move", lambda: call("getMove", number=number)["state"] == "done")
        assert call("getFleet")["placements"]
    number = str(call("beginMove", {"pattern": "near/**", "to": "s2"})["number"])
    assert call("abortMove", number=number)["state"] == "aborted"


def keys(call):
    call("whoAmI")
    signer = call("registerSigner", {"agent_id": "ada", "label": "laptop", "public_key": "3d" * 32})["name"]
    assert call("listSigners")["signers"] and not call("getSigner", name=signer)["revoked"]
    call("revokeSigner", name=signer)
    call("setSubtreeRule", {"pattern": "org/finance/**", "governance": {"write": "registered"}})
    assert call("listSubtreeRules")["subtrees"] and call("removeSubtreeRule", pattern="org/finance/**")["removed"]
    root = call("createKey", {"agent_id": "root", "grants": [{"may": ["admin"], "in": "**"}], "gradually": True})
    call("getStatus")
    call.headers = {"Authorization": "Bearer " + root["secret"]}
    call("requireKeys", {"required": True})
    made = call("createKey", {"agent_id": "bo", "grants": [{"may": ["read"], "in": "home"}], "ttl_secs": 600})
    call("revokeKey", id=call("rotateKey", {"grace_secs": 5}, id=made["id"])["id"])
    assert call("listKeys")["keys"] and call("whoAmI")["id"] and call("listAudit", limit=1000)["changes"]
    call.headers = {"X-API-Key": "wrong"}
    call("getStats", expect=[401])


def laid_out(value, indent=""):
    """JSON with each small part on one line, so that a change is a short diff."""
    if len(json.dumps(value)) <= 150 or not isinstance(value, (dict, list)):
        return json.dumps(value)
    inner = indent + "  "
    if isinstance(value, list):
        return "[\n" + ",\n".join(inner + laid_out(item, inner) for item in value) + f"\n{indent}]"
    lines = [f"{inner}{json.dumps(key)}: {laid_out(item, inner)}" for key, item in value.items()]
    return "{\n" + ",\n".join(lines) + f"\n{indent}}}"


def main():
    if sys.argv[2:] == ["--write"]:
        with ready_cluster(sys.argv[1], 1) as cluster, open(ROOT / "docs/openapi.json", "w") as file:
            return print(laid_out(Caller(cluster.urls).document), file=file)
    with ready_cluster(sys.argv[1], 3) as cluster:
        call = Caller(cluster.urls[:])
        for subject in (memories, approvals, messages, node):
            subject(call)
        members(call, cluster)
        fleet(call, cluster)
        keys(call)
    unseen = set(call.operations) - call.succeeded - (call.called & NEVER_SUCCEED)
    faults = sorted(set(call.faults)) + [f"{name} is not called by openapi.py" for name in sorted(unseen)]
    if faults:
        sys.exit("\n".join(faults))
    print(f"{len(call.operations)} operations answer as the document says")


if __name__ == "__main__":
    main()
