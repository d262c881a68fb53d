// Dated facts, the options and warnings of memories, and the erasure of one person's namespace.
import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { connect, InvalidRequest } from "mnemedb";
import { mneme, mock, newDirectory, ROOT, serve } from "./nodes.js";

const SECRET = "zanzibarquokka";

function filesWithSecret(directory) {
  return readdirSync(directory).map((name) => join(directory, name)).flatMap((path) => {
    if (statSync(path).isDirectory()) return filesWithSecret(path);
    return statSync(path).isFile() && readFileSync(path).includes(SECRET) ? [path] : [];
  });
}

/** Returns a function that lists the warnings so far. */
function recordWarnings(t) {
  const { mock: emitted } = t.mock.method(process, "emitWarning", () => undefined);
  return () => emitted.calls.map((call) => call.arguments[0]);
}

/** Stores five memories in all states, and a record under each spelling of the namespace. */
async function fill(db, namespace) {
  const pets = { namespace: `${namespace}/pets` };
  await db.correct((await db.remember(`${SECRET} drinks tea`, { namespace })).id, `${SECRET} drinks coffee`);
  await db.forget((await db.remember(`${SECRET} has a cat`, pets)).id);
  await db.delete((await db.remember(`${SECRET} has a dog`, pets)).id);
  await db.remember(`${SECRET} moved`, { namespace, createdAt: "2020-01-02" });
  await db.records.put([...namespace.split("/"), "pets"], "a", SECRET);
  await db.records.put(namespace, "b", SECRET);
  await db.records.put(namespace.normalize("NFD").split("/"), "c", SECRET);
}

test("an erased namespace leaves no text in any file, and its neighbours stay", async (t) => {
  recordWarnings(t);
  const node = await serve(t);
  const db = connect(node.address);
  for (const namespace of ["users/ann@example.com", "users/auth0|42", "users/zoë"]) {
    await fill(db, namespace);
    const neighbour = await db.remember("a neighbour", { namespace: `${namespace}2` });
    await db.records.put(`${namespace}2`.split("/"), "k", 1);
    assert.notDeepEqual(filesWithSecret(node.directory), []);
    const { ids, records, complete, warning } = await db.erase({ namespace }, { waitSecs: 60 });
    assert.deepEqual([ids.length, records, complete, warning], [5, 3, true, undefined]);
    assert.deepEqual(filesWithSecret(node.directory), []);
    assert.ok(await db.get(neighbour.id));
    assert.ok(await db.records.get(`${namespace}2`.split("/"), "k"));
  }
});

test("all shards of a fleet are erased", async (t) => {
  recordWarnings(t);
  const root = await serve(t);
  const other = await serve(t);
  mneme("fleet", "add", "s2", `http://${other.address}`, "--endpoints", root.address);
  mneme("fleet", "place", "users/zoë/pets", "--shard", "s2", "--endpoints", root.address);
  const db = connect(other.address);
  await fill(db, "users/zoë");
  await db.remember("a neighbour", { namespace: "users/bob" });
  assert.notDeepEqual(filesWithSecret(other.directory), []);
  const { ids, records, complete } = await db.erase({ namespace: "users/zoë" }, { waitSecs: 60 });
  assert.deepEqual([ids.length, records, complete], [5, 3, true]);
  assert.deepEqual([root.directory, other.directory].flatMap(filesWithSecret), []);
  assert.equal(await db.count(), 1);
});

test("an erasure names what it left, and takes no memory for its namespace", async (t) => {
  const warnings = recordWarnings(t);
  const node = await serve(t);
  const db = connect(node.address);
  const namespace = "users/ann@example.com";
  const moved = await db.remember("moved", { namespace });
  await db.update(moved.id, { namespace: "team" });
  const source = await db.remember("source", { namespace });
  mneme("promote", source.id, "--to-namespace", "users", "--endpoints", node.address);
  const [copy] = await db.list({ namespace: "users" });
  await db.update(copy.id, { content: "changed" });
  await db.remember("escaped", { namespace: "users/ann%40example.com" });
  const space = ["langgraph", "store", "users", "ann@example.com"];
  await db.records.put(space, "k", 1);
  await assert.rejects(db.erase(source), TypeError);
  await assert.rejects(db.erase({ namespace: undefined }), TypeError);
  await assert.rejects(db.erase({ namespace: "users/**" }), InvalidRequest);

  const erasure = await db.erase({ namespace }, { waitSecs: 60 });
  assert.deepEqual(erasure, {
    ids: [source.id], records: 0, complete: true, moved: [moved.id], derived: [copy.id],
    similarNamespaces: ["users/ann%40example.com"], similarSpaces: [space], warning: warnings().join("\n"),
  });
  assert.equal(warnings().length, 4);
  assert.match((await db.erase({ namespace: "nobody" })).warning, /nothing to erase/);
});

test("an erasure names the same leftovers as the command line", async (t) => {
  recordWarnings(t);
  const db = connect((await serve(t)).address);
  for (const wanted of JSON.parse(readFileSync(join(ROOT, "Tests/Integration/CommandLine/erasures.json"), "utf8"))) {
    for (const namespace of wanted.namespaces) await db.remember("text", { namespace });
    for (const space of wanted.spaces) await db.records.put(space, "k", 1);
    const { records, similarNamespaces, similarSpaces } = await db.erase({ namespace: wanted.erase }, { waitSecs: 60 });
    assert.deepEqual(
      [records, similarNamespaces, similarSpaces.sort()],
      [wanted.erased_spaces.length, wanted.similar_namespaces, wanted.similar_spaces.sort()],
    );
  }
});

test("an erasure announces all requests but its last", async (t) => {
  recordWarnings(t);
  const shards = [200, { shards: [] }];
  const started = [202, { erasure: 1, complete: false, nodes: [] }];
  const listed = [200, { ids: ["a", "b"], moved: [], derived: [], similar_namespaces: [], similar_spaces: [] }];
  const node = await mock(t, shards, listed, started, [404, { error: "not found" }], started, shards, started);
  const { complete, similarSpaces } = await connect(node.address).erase({ namespace: "ann" }, { waitSecs: 0 });
  const writes = node.requests.filter(({ body }) => body);
  assert.deepEqual(writes.map(({ body }) => JSON.parse(body).more), [true, true, false]);
  assert.deepEqual([complete, similarSpaces], [false, []]);
});

test("a dated fact is stored once, and replaces nothing", async (t) => {
  const node = await serve(t);
  const db = connect(node.address, { agentId: "bot" });
  const createdAt = new Date("2020-03-09T00:00:00Z");
  for (const text of ["Ann moved to Lisbon", "Zoë moved.\nTwice.", "é".repeat(100)]) {
    const first = await db.remember(text, { createdAt, related: false });
    const memory = await db.get(first.id);
    assert.deepEqual([first.created, memory.createdAt, memory.metadata.agent_id], [true, createdAt, "bot"]);
    await db.update(first.id, { content: "edited" });
    for (const same of [createdAt, "2020-03-09", "2020-03-09T01:00:00+01:00"]) {
      assert.deepEqual(await db.remember(text, { createdAt: same, related: false }), { ...first, created: false });
    }
    assert.ok((await db.remember(text, { createdAt: "2021-03-09" })).created);
    assert.ok((await db.remember(text, { createdAt, metadata: { b: 1, a: "é" } })).created);
    const file = join(newDirectory(), "facts.jsonl");
    writeFileSync(file, JSON.stringify({ content: text, date: "2020-03-09", metadata: { a: "é", b: 1 } }));
    mneme("import", file, "-n", "global", "--endpoints", node.address);
    assert.equal((await db.get(first.id)).content, "edited");
  }
  await assert.rejects(db.remember("tea", { createdAt: "2020-02-30" }), InvalidRequest);
  await assert.rejects(db.remember("tea", { createdAt, ttlSecs: 5 }), InvalidRequest);
  await assert.rejects(db.remember("tea", { createdAt, namespace: "a b" }), InvalidRequest);
  assert.equal(await db.count(), 9);
});

test("related: false omits the similar memories", async (t) => {
  const db = connect((await serve(t)).address);
  await db.remember("Ann drinks green tea");
  assert.equal((await db.remember("Ann drinks mint tea", { related: true })).related.length, 1);
  assert.deepEqual((await db.remember("Ann drinks black tea", { related: false })).related, []);
  assert.deepEqual((await db.rememberMany(["Ann drinks white tea"], { related: false }))[0].related, []);
});

test("the operator of another store is refused", async (t) => {
  const db = connect((await serve(t)).address);
  const filter = { AND: [{ role: "user" }] };
  await assert.rejects(db.list({ filter }), /\$and/);
  await assert.rejects(db.count({ filter }), /\$and/);
  await assert.rejects(db.recall("tea", { filter }), /\$and/);
});
