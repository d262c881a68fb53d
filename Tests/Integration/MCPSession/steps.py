"""One session over all 43 tools. Each step takes a `session.Agent`, and leaves the store usable for the next."""
import asyncio
import json

MEMORY = set("id tier namespace title content tags priority confidence source access_count created_at updated_at metadata".split())


async def note(agent, title, namespace, **more):
    return (await agent.call("store", title=title, content=f"about {title}", namespace=namespace, **more))["id"]


async def one_memory(agent):
    made = await agent.call("store", title="Deploy", content="On Tuesdays", namespace="one/web", priority=9, source="user")
    key = made["id"]
    assert made == {"id": key, "tier": "mid", "title": "Deploy", "namespace": "one/web", "agent_id": "ada"}, made
    again = await agent.call("store", title="Deploy", content="On Fridays", namespace="one/web", priority=2)
    assert again == {**made, "duplicate": True, "action": "updated existing memory"}, again
    got = await agent.call("get", id=key[:8])
    assert set(got) == MEMORY | {"expires_at", "links", "version"}, got
    assert (got["content"], got["priority"], got["source"]) == ("On Fridays", 2, "user"), got
    changed = await agent.call("update", id=key, tags=["ops"], expected_version=got["version"])
    assert changed["updated"] and changed["memory"]["tags"] == ["ops"], changed
    await agent.fails("version differs", "update", id=key, content="lost", expected_version=got["version"])
    assert await agent.call("promote", id=key[:8]) == {"promoted": True, "mode": "tier", "id": key, "tier": "long"}
    await agent.fails("is not an ancestor of", "promote", id=key, to_namespace="other")
    clone = await agent.call("promote", id=key[:8], to_namespace="one")
    assert clone["source_id"] == key and (await agent.call("get", id=clone["clone_id"]))["namespace"] == "one"
    for _ in range(2):
        assert await agent.call("delete", id=key, idempotency_key="once") == {"deleted": True}
    await agent.fails("memory not found", "get", id=key)


async def finding(agent):
    key = await note(agent, "Cache: blue|green", "find", tags=["a", "b"], priority=8)
    await note(agent, "Lunch", "find")
    table = "count:1\nmemories[id|title|tier|namespace|priority|score|tags|agent_id]:\n" + key + "|Cache\\: blue\\|green|mid|find|8||a,b|ada\n"
    assert await agent.text("list", namespace="find", limit=1) == table.replace("count:1", "count:1|truncated:1|next_offset:1")
    assert await agent.text("search", query="blue cache") == table
    assert (await agent.call("search", query="lunch", format="json"))["results"][0]["content"] == "about Lunch"
    found = await agent.call("recall", context="which cache", namespace="find", context_tokens=["green"], explain=True)
    assert found["memories"][0]["id"] == key and found["memories"][0]["explain"]["words"] > 0, found
    assert (await agent.text("session_start", namespace="find")).startswith("count:2|mode:session_start\n")
    assert {"namespace": "find", "count": 2} in (await agent.call("stats"))["by_namespace"]
    assert (await agent.call("get_taxonomy", namespace_prefix="find/"))["tree"]["subtree_count"] == 2
    if (await agent.call("capabilities"))["features"]["embedder_loaded"]:
        check = await agent.call("check_duplicate", title="Cache: blue|green", content="about Cache: blue|green")
        assert check["suggested_merge"] == key and check["threshold"] == 0.85, check
    else:
        await agent.fails("memory_check_duplicate requires the embedder", "check_duplicate", title="a", content="b")


async def graph(agent):
    a, b, c = [await note(agent, title, "graph") for title in "abc"]
    ends = {"source_id": a, "target_id": b, "relation": "related_to"}
    assert await agent.call("link", source_id=a, target_id=b) == {"linked": True, **ends}
    await agent.call("link", source_id=b, target_id=c, relation="supersedes")
    await agent.fails("target memory not found: x", "link", source_id=a, target_id="x")
    await agent.fails("source memory not found: x", "link", source_id="x", target_id=a)
    assert (await agent.call("get_links", id=b))["count"] == 2
    assert (await agent.call("kg_query", source_id=a, max_depth=2))["paths"] == [f"{a}->{b}", f"{a}->{b}->{c}"]
    ended = await agent.call("kg_invalidate", **ends)
    assert (await agent.call("kg_timeline", source_id=a))["events"][0]["valid_until"] == ended["valid_until"]
    entity = await agent.call("entity_register", canonical_name="Ada", namespace="graph", aliases=["AL"])
    assert entity["created"] and (await agent.call("entity_get_by_alias", alias="AL"))["entity_id"] == entity["entity_id"]
    await agent.fails("is already used by a non-entity memory", "entity_register", canonical_name="a", namespace="graph")


async def lifecycle(agent):
    a, b, c = [await note(agent, title, "life") for title in "abc"]
    merged = await agent.call("consolidate", ids=[a, b], title="ab", summary="both", namespace="life")
    assert (await agent.call("get", id=merged["id"]))["metadata"]["derived_from"] == [a, b]
    await agent.call("update", id=c, expires_at="2020-01-01T00:00:00Z")
    due = await agent.call("gc", dry_run=True)
    # The node's own first collection may come between the two calls.
    if not due["collected"]:
        await agent.call("archive_restore", id=c)
        await agent.call("update", id=c, expires_at="2020-01-01T00:00:00Z")
        due = await agent.call("gc", dry_run=True)
    assert due == {"collected": 1, "dry_run": True}
    # Nothing is collected until the nodes of a new cluster have agreed on the time.
    while (await agent.call("gc", dry_run=True))["collected"]:
        await asyncio.sleep(0 if (await agent.call("gc"))["collected"] else 0.1)
    assert await agent.call("forget", namespace="life", dry_run=True) == {"would_delete": 1, "dry_run": True}
    assert (await agent.call("forget", namespace="life", tags=["old"]))["deleted"] == 0
    await agent.fails("tags must contain a tag", "forget", namespace="life", tags=[])
    assert await agent.call("forget", namespace="life") == {"deleted": 1, "archived": True}
    rows = (await agent.call("archive_list", namespace="life"))["archived"]
    assert {(row["archive_reason"], row["tags"]) for row in rows} >= {("forget", "[]"), ("ttl_expired", "[]")}, rows
    assert (await agent.call("archive_stats"))["archived_total"] == len(rows)
    assert await agent.call("archive_restore", id=c) == {"restored": True, "id": c}
    assert await agent.call("archive_purge", older_than_days=1) == {"purged": 0}
    assert await agent.call("archive_purge", namespace="elsewhere") == {"purged": 0}
    assert await agent.call("archive_purge", dry_run=True) == {"would_delete": len(rows) - 1, "dry_run": True}
    assert await agent.call("archive_purge") == {"purged": len(rows) - 1}


async def governance(agent):
    rules = await note(agent, "Rules", "rules", tier="long")
    policy = {"write": "approve", "approver": {"agent": "ada"}}
    assert (await agent.call("namespace_set_standard", namespace="law", id=rules, governance=policy))["governance"] == policy
    assert (await agent.call("namespace_get_standard", namespace="law"))["governance"]["delete"] == "owner"
    assert (await agent.call("namespace_get_standard", namespace="law/x", inherit=True))["chain"] == ["*", "law", "law/x"]
    assert f"standards[id|title|content]:\n{rules}|Rules|about Rules\n" in await agent.text("recall", context="x", namespace="law")
    yes, no = [(await agent.call("store", title=t, content=t, namespace="law", agent_id="bob"))["pending_id"] for t in "yn"]
    assert [row["id"] for row in (await agent.call("pending_list", status="pending"))["pending"]] == [no, yes]
    await agent.fails("designated approver is 'ada'; got 'eve'", "pending_approve", id=yes, agent_id="eve")
    assert (await agent.call("get", id=(await agent.call("pending_approve", id=yes))["memory_id"]))["title"] == "y"
    assert await agent.call("pending_reject", id=no) == {"rejected": True, "id": no, "decided_by": "ada"}
    await agent.fails(f"not found or already decided: {no}", "pending_reject", id=no)
    assert await agent.call("namespace_clear_standard", namespace="law") == {"cleared": True, "namespace": "law"}


async def agents(agent):
    hook = {"url": "http://127.0.0.1:9/never", "namespace_filter": "silent"}
    await agent.fails('agent "ada" is not registered', "subscribe", **hook)
    assert (await agent.call("agent_register", agent_id="ada", agent_type="ai:any", capabilities=["x"]))["registered"]
    assert [row["agent_id"] for row in (await agent.call("agent_list"))["agents"]] == ["ada"]
    sent = await agent.call("notify", target_agent_id="bob", title="Hi", payload="Lunch?", priority=99)
    [message] = (await agent.call("inbox", agent_id="bob"))["messages"]
    assert (message["id"], message["from"], message["priority"], message["read"]) == (sent["id"], "ada", 10, False)
    made = await agent.call("subscribe", secret="hush", **hook)
    [row] = (await agent.call("list_subscriptions"))["subscriptions"]
    assert row == {**made, "created_at": row["created_at"], "dispatch_count": 0, "failure_count": 0}, row
    assert await agent.call("unsubscribe", id=made["id"]) == {"id": made["id"], "removed": True}


async def language_model(agent):
    """The model is `session.ScriptedOllama`, so this shows what is asked and how the answer is read."""
    if not agent.has_language_model:
        for tool in ["expand_query", "auto_tag", "detect_contradiction"]:
            await agent.fails("requires smart or autonomous tier", tool)
        return await agent.fails("summary is required", "consolidate", ids=["a"], title="t")
    a, b = await note(agent, "sun", "model", tags=["sky"]), await note(agent, "rain", "model")
    assert await agent.call("expand_query", query="sun") == {"original": "sun", "expanded_terms": ["Yes", "sun"]}
    assert (await agent.call("auto_tag", id=a))["all_tags"] == (await agent.call("get", id=a))["tags"] == ["sky", "yes", "sun"]
    assert (await agent.call("detect_contradiction", id_a=a, id_b=b))["contradicts"] is True
    await agent.fails("memory B not found", "detect_contradiction", id_a=a, id_b="x")
    loose = await agent.call("expand_query", query=2026, depth=2)
    assert loose["original"] == "2026" and "'depth'" in loose["warning"], loose
    await agent.fails("response is incomplete", "expand_query", query="length")
    await agent.fails("does not support dry_run", "auto_tag", id=a, dry_run=True)
    first, again = [await agent.call("consolidate", ids=[a, b], title="weather", namespace="model", idempotency_key="w") for _ in "12"]
    assert first["summary_preview"].endswith("rain") and again["id"] == first["id"]
    assert (await agent.call("session_start", namespace="model", format="json"))["summary"].endswith("rain")


async def resources(agent):
    key = await note(agent, "Größe", "büro/süd")
    [uri] = [row["uri"] for row in (await agent.ask("resources/list"))["resources"] if row["name"] == "büro/süd"]
    [content] = (await agent.ask("resources/read", uri=uri))["contents"]
    assert json.loads(content["text"])["memories"][0]["id"] == key
    assert len((await agent.ask("resources/templates/list"))["resourceTemplates"]) == 3
    assert [row["name"] for row in (await agent.ask("prompts/list"))["prompts"]] == ["recall-first", "memory-workflow"]
    assert '"x"' in (await agent.ask("prompts/get", name="recall-first", arguments={"namespace": "x"}))["messages"][0]["content"]["text"]
    completed = await agent.ask(
        "completion/complete", ref={"type": "ref/prompt", "name": "recall-first"}, argument={"name": "namespace", "value": "bü"})
    assert completed["completion"]["values"] == ["büro/süd"]
    if agent.clients[0].listen:
        async with agent.clients[0].listen(resource_subscriptions=[uri]) as events:
            await agent.call("delete", id=key)
            assert (await anext(aiter(events))).uri == uri


ALL = [one_memory, finding, graph, lifecycle, governance, agents, language_model, resources]
