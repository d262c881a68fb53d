// The calls of an application for each of its users, on a real node.
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { ApprovalPending, temporary, userNamespace } from "mnemedb";
import { mneme } from "./nodes.js";

describe("a user's memory", () => {
  let db;
  before(async () => (db = await temporary({ agentId: "app" })));
  after(() => db.close());

  it("has the namespace that Python gives her", () => {
    const ids = ["Ann Lee", "a/b", "100%", "..", "**", "caf\u00e9", "cafe\u0301", "a\u0085", 7];
    const names = ["Ann%20Lee", "a%2Fb", "100%25", "%2E%2E", "%2A%2A", "caf\u00e9", "cafe%CC%81", "a%C2%85", "7"];
    assert.deepEqual(ids.map(userNamespace), names.map((name) => `users/${name}`));
    for (const id of [undefined, "", " ", 0.5]) assert.throws(() => userNamespace(id), TypeError);
  });

  it("gives pins and dated messages as text, in her time zone", async () => {
    const namespace = "users/ann";
    const createdAt = new Date("2024-05-08T23:30:00Z");
    assert.equal(await db.context("email", { namespace }), "");
    await db.remember("Wants short answers", { namespace, pin: true });
    const chat = [{ role: "assistant", content: "Your email?" }, { role: "user", content: "a@example.com" }];
    await db.rememberMany(chat.map((message) => ({ ...message, createdAt })), { namespace });
    const text = await db.context("email", { namespace, timeZone: "Asia/Kolkata" });
    assert.match(text, /Wants short answers\n2024-05-09 assistant: Your email\?\n2024-05-09 user: a@example.com/);
    await assert.rejects(db.context("email", {}), TypeError);
  });

  it("keeps a repeated answer, and a message whose time is no past date", async () => {
    const times = ["10:32 AM", 12.5, Date.now() + 86_400_000];
    await db.rememberMany(times.map((timestamp) => ({ role: "user", content: "no", timestamp })), { namespace: "odd" });
    const ages = (await db.list({ namespace: "odd" })).map(({ createdAt }) => Math.abs(Date.now() - createdAt));
    assert.deepEqual(ages.map((age) => age < 600_000), [true, true, true]);
  });

  it("stores a long chat in order", async () => {
    const texts = Array.from({ length: 120 }, (_, number) => `message ${number}`);
    const stored = await db.rememberMany(texts, { namespace: "long", related: false });
    const listed = new Map((await db.list({ namespace: "long" })).map(({ id, content }) => [id, content]));
    assert.deepEqual(stored.map(({ id }) => listed.get(id)), texts);
  });

  it("is exported and erased with the adapters' items", async () => {
    await db.remember("Likes tea", { namespace: "users/bob" });
    for (const user of ["bob", "bobby"]) await db.records.put(["langgraph", "store", "users", user], "k", user);
    const data = await db.exportUser("bob");
    assert.deepEqual([data.memories.length, data.adapter_records.map(({ value }) => value)], [1, ["bob"]]);
    const { ids, records, warning } = await db.eraseUser("bob");
    assert.deepEqual([ids.length, records, warning], [1, 1, undefined]);
    assert.deepEqual((await db.records.find({ prefix: "langgraph" })).map(({ value }) => value), ["bobby"]);
  });

  it("is reviewed by a lead", async () => {
    const policy = JSON.stringify({ write: "approve", approver: { agent: "lead" } });
    await mneme("subtrees", "set", "review/**", "--policy", policy, "--endpoints", db.endpoints[0]);
    await assert.rejects(db.rememberMany(["good", "bad", "worse"], { namespace: "review" }), ApprovalPending);
    const lead = db.withOptions({ agentId: "lead" });
    assert.equal((await lead.pending()).length, 3);
    for (const { id, content } of await lead.pending()) await (content === "good" ? lead.approve(id) : lead.reject(id));
    assert.deepEqual((await db.list({ namespace: "review" })).map(({ content }) => content), ["good"]);
    assert.deepEqual(await lead.pending(), []);
  });
});
