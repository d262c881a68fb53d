// Memories, records, watches and leases on a real node.
import assert from "node:assert/strict";
import { existsSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, before, describe, it } from "node:test";
import { Conflict, LeaseLost, LeaseTaken, NotFound, open, StartFailed, stop, temporary } from "mnemedb";
import { mneme, newDirectory, until } from "./nodes.js";

describe("a store", () => {
  let db;
  before(async () => (db = await temporary()));
  after(() => db.close());

  it("gives every result a version that is a condition", async () => {
    const scope = { namespace: "versions" };
    const stored = await db.store("Salary", "salary of 100", scope);
    const copies = [stored, await db.get(stored.id), ...await db.recall("salary", scope), ...await db.list(scope)];
    assert.deepEqual(JSON.parse(JSON.stringify(copies)).map((copy) => copy.version), Array(4).fill(stored.version));
    const { id, version } = await db.update(stored.id, { content: "200", ifVersion: stored.version });
    const conflict = { name: "Conflict", currentVersion: version };
    await assert.rejects(db.update(id, { content: "300", ifVersion: stored.version }), conflict);
    await assert.rejects(db.delete(id, { ifVersion: stored.version }), conflict);
  });

  it("patches, forgets, reverts, corrects and erases a memory", async () => {
    const { id, version } = await db.store("Port", "22", { metadata: { seen_at: new Date(0) }, priority: 9 });
    const patch = () => db.store("Port", "2222", { priority: 2, idempotencyKey: "patch" });
    assert.deepEqual(await patch(), await patch());
    const { priority, metadata, createdAt } = await db.get(id);
    assert.deepEqual([priority, metadata.seen_at, createdAt.constructor], [2, "1970-01-01T00:00:00.000Z", Date]);
    assert.deepEqual((await db.history(id)).versions.map((each) => each.content), ["2222", "22"]);
    await db.update(id, { metadata: { ...metadata, host: "a" } });
    await assert.rejects(db.update(id, { metadata: { agent_id: "other" } }), /agentId/);
    assert.deepEqual([await db.forget(id.slice(0, 8)), await db.get(id)], [true, undefined]);
    assert.equal((await db.revert(id, version)).content, "22");
    assert.equal(await db.delete((await db.correct(id, "23")).id), true);
    assert.ok((await db.erase(id)).erasure);
    await assert.rejects(db.history(id), NotFound);
  });

  it("recalls the passage that answers", async () => {
    await db.remember(`${"Something else. ".repeat(400)}Staging uses port 8443.`, { namespace: "passages" });
    const [hit] = await db.recall("staging port", { namespace: "passages", snippet: true, budgetTokens: 500 });
    assert.match(hit.snippet, /8443/);
    assert.equal(hit.contentTruncated, true);
  });

  it("remembers, counts and forgets by user", async () => {
    const namespace = "chat";
    const parts = [{ type: "text", text: "I live in Oslo" }];
    const items = ["I like tea", { role: "user", content: parts }, { role: "assistant", content: null }];
    const options = { namespace, metadata: { user: "ann" }, tags: "chat", ttlSecs: 600, idempotencyKey: "many" };
    const ids = (await db.rememberMany(items, options)).map(({ id }) => id);
    assert.deepEqual((await db.rememberMany(items, options)).map(({ id }) => id), ids);
    await db.remember("I like tea", { namespace, metadata: { user: "bob" } });
    const [hit] = await db.recall("Oslo", { namespace, laterFacts: true, since: new Date(0) });
    assert.deepEqual([hit.metadata.role, hit.tags, hit.expiresAt > hit.createdAt], ["user", ["chat"], true]);
    const { cursor } = await db.list({ namespace, limit: 1 });
    assert.equal((await db.list({ namespace, cursor })).length, 2);
    assert.deepEqual((await db.forgetAll({ filter: { user: "ann" } })).sort(), ids.sort());
    assert.equal(await db.count({ namespace }), 1);
  });

  it("keeps what was said in a history, and names the rest", async () => {
    class HumanMessage {
      content = "Is it cold?";
      getType = () => "human";
    }
    const parts = [{ type: "step-start" }, { type: "reasoning", text: "Hm" }, { type: "text", text: "It is mild" }];
    const history = [
      new HumanMessage(),
      { role: "assistant", content: [{ type: "thinking", thinking: "Hm" }, { type: "tool_use", input: {} }] },
      { type: "function_call", name: "temperature" },
      { role: "tool", content: "\x1b[32m15" },
      { role: "assistant", parts },
    ];
    const scope = { namespace: "history" };
    const long = "é".repeat(32_769);
    await assert.rejects(db.rememberMany(["one", long], { namespace: "texts" }), /after 1 /);
    await assert.rejects(db.rememberMany([...history, { role: "user", content: long }], scope), /after 2 of 3/);
    assert.equal(await db.count(scope), 2);
    assert.deepEqual((await db.rememberMany(history, scope)).skipped, [1, 2, 3]);
    const said = (await db.list(scope)).map(({ metadata, content }) => `${metadata.role}: ${content}`);
    assert.deepEqual(said.sort(), ["assistant: It is mild", "user: Is it cold?"]);
  });

  it("replaces half of a character", async () => {
    const cut = "tea 🍵🍵".slice(0, -1);
    await db.remember(cut, { namespace: "cut" });
    assert.equal((await db.recall(cut, { namespace: "cut" }))[0].content, "tea 🍵\uFFFD");
  });

  it("keeps the caller's metadata in a batch", async () => {
    const [{ id }] = await db.rememberMany([{ role: "user", content: "Hi" }], { metadata: { role: "admin" } });
    assert.equal((await db.get(id)).metadata.role, "admin");
  });

  it("returns values as they were sent", async () => {
    const numbers = [2n ** 63n - 1n, -(2n ** 53n) - 1n, 1e20, 0.12345678901234568, 2 ** 53 - 1];
    const texts = ['\\": 12345678901234567890\\', "é😀".repeat(20_000)];
    for (const value of [null, new Uint8Array([0, 255]), { created_at: 1, version: 2, texts, numbers }]) {
      await db.records.put("values", "", value);
      assert.deepEqual((await db.records.get("values", "")).value, value);
    }
  });

  it("writes records atomically, and finds, pops and erases them", async () => {
    const { records } = db;
    const space = ["jobs", "a/b"];
    const steps = [1, 2, 3].map((value) => ({ op: "append", space, value, vector: new Float32Array([1, value]) }));
    const [{ key }] = await records.write(steps);
    await assert.rejects(records.write([...steps, { op: "check", space, key, ifAbsent: true }]), { step: 3 });
    await assert.rejects(records.delete(space, key, { ifVersion: "9007199254740993" }), Conflict);
    assert.deepEqual(await records.spaces({ prefix: ["jobs", null], counts: true }), [{ space, count: 3 }]);
    assert.deepEqual((await records.find({ space, vector: [0, 1], limit: 2 })).map(({ value }) => value), [3, 2]);
    assert.deepEqual([(await records.pop(space, { oldest: true })).value, (await records.pop(space)).value], [1, 3]);
    assert.equal((await records.erase({ prefix: "jobs", labels: true })).records, 1);
    assert.equal(await records.pop(space), undefined);
  });

  it("watches from the call, continues in a second loop, and ends", async () => {
    const watch = await db.watch({ namespace: "watched" });
    const versions = [await db.records.put("watched", "a", 1), await db.records.put("watched", "b", 2)];
    for await (const change of watch) {
      assert.equal(change.version, versions.shift());
      break;
    }
    for await (const change of watch) {
      assert.equal(change.version, versions.shift());
      setImmediate(() => watch.close());
    }
    assert.deepEqual(versions, []);
  });

  it("passes a lease to the next in line", async () => {
    const [first, waiting] = await db.lease("team/é", async ({ token }) => {
      await db.records.put("leased", "key", 1);
      await assert.rejects(db.lease("team/é", assert.fail), LeaseTaken);
      const next = db.lease("team/é", (lease) => lease.token, { waitSecs: 60 });
      await until(async () => (await db.leases()).find((lease) => lease.token === token).waiting.length);
      return [token, next];
    });
    assert.ok(BigInt(await waiting) > BigInt(first));
    await assert.rejects(db.lease("team/é", () => Promise.reject(new RangeError())), RangeError);
    assert.deepEqual(await db.leases(), []);
  });

  it("guards a write with every lease", async () => {
    const refused = (client) => assert.rejects(client.records.put("guarded", "key", 1), LeaseLost);
    const ended = await db.lease("ended", (lease) => lease);
    await db.lease("inner", () => refused(db.withOptions({ ifLease: ended })));
    await assert.rejects(db.lease("outer", async (outer) => {
      mneme("lease", "release", outer.condition, "--endpoints", db.endpoints[0]);
      await db.lease("inner", () => refused(db));
    }), LeaseLost);
  });

  it("is removed at close if it is temporary", async () => {
    await db.close();
    await assert.rejects(db.list(), /closed/);
    assert.equal(existsSync(dirname(db.endpoints[0].slice("unix:".length))), false);
  });
});

it("the node of a directory starts again after a stop or a removal", async (t) => {
  const path = join(newDirectory(), "a long path, é ".repeat(8), "memory");
  await assert.rejects(open(path, { executable: join(path, "missing") }), StartFailed);
  const db = await open(path);
  t.after(() => stop(path));
  await db.remember("old");
  await stop(path);
  assert.equal(await db.count(), 1);
  rmSync(path, { recursive: true, maxRetries: 5 });
  await db.remember("new");
  assert.deepEqual((await db.list()).map(({ content }) => content), ["new"]);
});
