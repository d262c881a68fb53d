// Small programs that must keep working.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { after, before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { LeaseLost, open, stop, temporary } from "mnemedb";
import { mneme, newDirectory, until } from "./nodes.js";

describe("a program", () => {
  let db;
  before(async () => (db = await temporary()));
  after(() => db.close());

  it("schedules its next run inside its lease", async () => {
    let second;
    const job = (schedule) => db.lease("job", async () => {
      await db.records.append("runs", 1);
      schedule?.();
    }, { waitSecs: 60 });
    await job(() => (second = new Promise((done) => setTimeout(() => done(job())))));
    await second;
    assert.equal((await db.records.find({ space: "runs" })).length, 2);
  });

  it("ends a lease while a task writes under its own", async () => {
    let task;
    // Some of the writes wait for a connection until the outer lease is released.
    const write = () => Promise.all(Array.from({ length: 100 }, () => db.records.append("writes", 1)));
    await db.lease("starter", () => new Promise((started) => {
      task = db.lease("task", () => Promise.all([write(), started()]));
    }));
    await task;
    assert.equal((await db.records.find({ space: "writes" })).length, 100);
  });

  it("is stopped by a lost lease until it takes a new one", async () => {
    let task;
    let hasEnded = false;
    await assert.rejects(db.lease("lost", (outer) => new Promise((started) => {
      task = db.lease("survivor", async () => {
        mneme("lease", "release", outer.condition, "--endpoints", db.endpoints[0]);
        started();
        await until(() => hasEnded);
        await assert.rejects(db.records.append("late", 1), LeaseLost);
        await db.lease("lost", () => db.records.append("late", 2));
      });
    })), LeaseLost);
    hasEnded = true;
    await task;
  });

  it("writes back metadata that was read", async () => {
    for (const author of [db, db.withOptions({ agentId: "ada" })]) {
      const { id, metadata } = await db.get((await author.store("Seat", "aisle")).id);
      await db.delete(id);
      const copy = await db.store(id, "aisle", { namespace: "b", metadata });
      await db.update(copy.id, { metadata });
      await db.correct(copy.id, `window ${id}`, { metadata });
      await db.remember("fish", { metadata });
      await db.rememberMany(["rice"], { metadata });
    }
  });

  it("names itself or an author in metadata, and nobody else", async () => {
    const { id } = await db.withOptions({ agentId: "eve" }).store("Meal", "fish");
    await db.store("Drink", "tea", { metadata: { agent_id: "eve" } });
    await db.withOptions({ agentId: "bob" }).update(id, { metadata: { agent_id: "bob" } });
    await assert.rejects(db.store("Drink", "tea", { metadata: { agent_id: "travel-bot" } }), TypeError);
  });

  it("is warned when another agent's name is dropped", async (t) => {
    const warnings = t.mock.method(process, "emitWarning", () => undefined).mock;
    const app = db.withOptions({ agentId: "app" });
    const options = { metadata: { agent_id: "bot" } };
    const original = await db.withOptions({ agentId: "bot" }).store("Floor", "first", options);
    await app.update(original.id, options);
    assert.equal(warnings.callCount(), 0);
    await app.remember("quiet", options);
    await app.rememberMany(["bright", "warm"], options);
    const own = await app.store("Bed", "single", options);
    await app.update(own.id, options);
    await app.correct(own.id, "double", options);
    assert.equal(warnings.callCount(), 5);
    assert.match(warnings.calls[0].arguments[0], /"bot" was ignored/);
  });

  it("computes a lifetime from dates", async () => {
    const options = { ttlSecs: 90.2 };
    const many = await db.rememberMany(["soon over"], options);
    for (const { id } of [...many, await db.remember("brief", options), await db.store("Code", "1234", options)]) {
      const { createdAt, expiresAt } = await db.get(id);
      assert.equal(Math.round((expiresAt - createdAt) / 1000), 91);
    }
    assert.equal(await db.lease("brief", () => "held", options), "held");
    await db.records.put("brief", "k", 1, options);
    assert.equal((await db.records.get("brief", "k")).ttlSecs, 90.2);
  });

  it("compiles", () => {
    const file = fileURLToPath(new URL("programs.ts", import.meta.url));
    const options = ["--noEmit", "--strict", "--target", "es2022", "--module", "node16", "--skipLibCheck"];
    const { status, stdout } = spawnSync("tsc", [...options, file], { encoding: "utf8" });
    assert.equal(status, 0, stdout);
  });

  it("shortens an id", async () => {
    for (const method of ["get", "forget", "delete", "history"]) {
      const { id } = await db.store(method, "text");
      assert.ok(await db[method](id.slice(0, 6)), method);
    }
    assert.equal(await db.delete("xyz"), false);
  });

  it("opens a directory with the key of the environment", async (t) => {
    const path = newDirectory();
    t.after(() => stop(path));
    process.env.MNEME_API_KEY_FILE = `${path}/missing`;
    const { endpoints } = await open(path).finally(() => delete process.env.MNEME_API_KEY_FILE);
    process.env.MNEME_API_KEY = mneme("keys", "create", "--agent=ada", "--may=admin", "--endpoints", endpoints[0]);
    const keyed = await open(path).finally(() => delete process.env.MNEME_API_KEY);
    assert.equal(await keyed.count(), 0);
  });
});
