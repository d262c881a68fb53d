// Retries, timeouts, credentials, and responses that a real node gives only rarely.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { globalAgent } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { inspect } from "node:util";
import { connect, OutcomeUnknown, PermissionDenied, PositionGone, Unavailable } from "mnemedb";
import { freePort, mneme, mock, mockServer, newDirectory, serve, until } from "./nodes.js";

const BIG = "9007199254740993";
const WRITTEN = [200, `{"results":[{"key":"k","version":${BIG}}]}`];
const drop = (response) => response.destroy();
const sent = ({ requests }, header) => requests.map(({ headers }) => headers[header]);

test("a call keeps one key across nodes, and the next call has another", async (t) => {
  const first = await mock(t, drop, [429, {}, { "Retry-After": "0" }]);
  const second = await mock(t, [503, {}], WRITTEN);
  const db = connect([first.address, second.address]);
  await db.records.append("log", 1);
  await db.records.append("log", 1);
  const keys = [first, second].flatMap((node) => sent(node, "idempotency-key"));
  assert.deepEqual(keys.map((key) => key === keys[0]), [true, true, true, true, false]);
});

test("an error says whether the write may have taken effect", async (t) => {
  await assert.rejects(connect(`127.0.0.1:${await freePort()}`).remember("text"), Unavailable);
  const node = await mock(t, drop, [401, {}], [202, { pending_id: "7" }]);
  await assert.rejects(connect(node.address).remember("text"), (error) =>
    error instanceof OutcomeUnknown && error.idempotencyKey === sent(node, "idempotency-key")[0]);
  await assert.rejects(connect(node.address).remember("text"), { name: "ApprovalPending", pendingId: "7" });
});

test("a request that is too large for a proxy is not repeated", async (t) => {
  for (const status of [413, 414, 431]) {
    const refuse = (response) => {
      response.removeHeader("X-Mneme-Applied-Index");
      response.writeHead(status).end("<html>");
    };
    const proxy = await mock(t, WRITTEN, refuse, drop, refuse, WRITTEN);
    const { records } = connect(proxy.address);
    await records.append("log", 1);
    await assert.rejects(records.append("log", 2), { name: "InvalidRequest", status, message: /large for a proxy/ });
    await assert.rejects(records.append("log", 3), OutcomeUnknown);
    assert.equal(proxy.requests.length, 4);
  }
});

test("fetch is used only with a proxy variable, and never for a port that it blocks", async (t) => {
  const { server } = mockServer(t, WRITTEN);
  await until(() => once(server.listen(10080, "127.0.0.1"), "listening").catch(() => false));
  const { address } = await mock(t, WRITTEN, WRITTEN);
  const fetched = t.mock.method(global, "fetch");
  await connect(address).records.append("log", 1);
  process.env.https_proxy = "http://proxy.invalid";
  t.after(() => delete process.env.https_proxy);
  await connect("127.0.0.1:10080", { timeoutMs: 5000 }).records.append("log", 1);
  assert.equal(fetched.mock.callCount(), 0);
  await connect(address).records.append("log", 1);
  assert.equal(fetched.mock.callCount(), 1);
});

test("the application's limit of connections does not hold a call up", async (t) => {
  const { address } = await mock(t, () => {}, WRITTEN);
  globalAgent.maxSockets = 1;
  t.after(() => (globalAgent.maxSockets = Infinity));
  const db = connect(address, { timeoutMs: 5000 });
  t.after(() => db.close());
  await Promise.race([db.records.append("log", 1), db.records.append("log", 2)]);
});

test("the timeout ends a response that never completes", async (t) => {
  const { address } = await mock(t, (response) => {
    const timer = setInterval(() => response.write(" "), 20);
    response.on("close", () => clearInterval(timer));
  });
  await assert.rejects(connect(address, { timeoutMs: 200 }).list(), Unavailable);
});

test("a call that waits for its turn keeps its time, and can be aborted", async (t) => {
  const node = await mock(t, ...Array(64).fill(() => {}), WRITTEN);
  const db = connect(node.address, { timeoutMs: 600_000 });
  const [running, waiting] = [new AbortController(), new AbortController()];
  const aborted = ({ signal }) => assert.rejects(db.remember("text", { signal }), { name: "AbortError" });
  const calls = Array(64).fill(running).map(aborted);
  await until(() => node.requests.length === 64);
  calls.push(db.withOptions({ timeoutMs: 30_000 }).records.append("log", 1));
  await Promise.all([aborted(waiting), waiting.abort()]);
  const now = performance.now.bind(performance);
  t.mock.method(performance, "now", () => now() + 60_000);
  running.abort();
  await Promise.all(calls);
  assert.equal(node.requests.length, 65);
});

test("versions and tokens keep every digit", async (t) => {
  const node = await mock(t, [200, `{"name":"a","token":${BIG},"ttl_secs":600}`], WRITTEN);
  const db = connect(node.address);
  assert.equal(await db.lease("a", () => db.records.put("s", "k", 1, { ifVersion: BIG })), BIG);
  assert.deepEqual(node.requests.map(({ body }) => body.includes(`:${BIG}`)), [false, true, true]);
  assert.equal(sent(node, "if-lease")[1], `a/${BIG}`);
});

test("a lease is renewed despite errors, until a node says that it has ended", async (t) => {
  const grant = [200, { name: "a", token: 1, ttl_secs: 1 }];
  const node = await mock(t, grant, grant, [500, {}], [409, {}]);
  const work = (lease) => until(() => lease.signal.aborted && !lease.held);
  await assert.rejects(connect(node.address).lease("a", work), { name: "LeaseLost" });
  assert.ok(node.requests.filter(({ url }) => url.endsWith("/renew")).length >= 3);
});

test("a partly failed call reports what it did", async (t) => {
  const memories = [{ id: "1", namespace: "a" }, { id: "2", namespace: "b" }];
  const first = [200, { results: [{ id: "1" }] }];
  const node = await mock(t, first, [400, {}], [200, { memories }], [200, { archived: ["1"] }], [403, {}]);
  const db = connect(node.address);
  await assert.rejects(db.rememberMany(["a", "b"]), { message: /after 1 /, completed: [{ id: "1", related: [] }] });
  await assert.rejects(db.forgetAll({ tag: "t" }), { name: "PermissionDenied", completed: ["1"] });
});

test("a write names all its leases, innermost first", async (t) => {
  const grant = [200, { name: "inner", token: 2, ttl_secs: 600 }];
  const node = await mock(t, grant, WRITTEN, grant);
  const db = connect(node.address, { ifLease: "a/é/1" });
  await db.lease("inner", () => db.records.append("log", 1));
  assert.deepEqual(sent(node, "if-lease").filter(Boolean), ["inner/2, a/%C3%A9/1"]);
});

test("a filter that the node does not confirm is an error", async (t) => {
  const db = connect((await mock(t, [200, { memories: [{ id: "12345678" }] }])).address);
  const filter = { user: "ann" };
  await assert.rejects(db.recall("tea", { filter }), /did not confirm the filter/);
  await assert.rejects(db.count({ filter }), /did not confirm the filter/);
  await assert.rejects(db.forgetAll({ filter }), /did not confirm the filter/);
});

test("a version that was not sent is no permission to overwrite", async (t) => {
  const db = connect((await mock(t, [200, { memories: [{ id: "12345678" }] }])).address);
  const [{ id, version }] = await db.list();
  await assert.rejects(db.delete(id, { ifVersion: version }), /ifVersion is undefined/);
});

test("a watch resumes after each form of progress, an error and half an event", async (t) => {
  const node = await mock(t, ...[
    ": progress\nid: 1\n\n",
    'event: progress\nid: 2\ndata:\n\nid: 9\ndata: {"kind":',
    `id: 3\ndata: {"version":${BIG}}\n\nevent: progress\nid: 4\ndata: {}\n\nevent: error\ndata: {}\n\n`,
  ].map((body) => [200, body]), [410, {}]);
  const changes = (await connect(node.address).watch())[Symbol.asyncIterator]();
  assert.deepEqual((await changes.next()).value, { position: "3", version: BIG });
  await assert.rejects(changes.next(), PositionGone);
  assert.deepEqual(node.requests.map(({ url }) => url.split("after=")[1]), [undefined, "1", "2", "4"]);
});

test("an aborted watch closes its connection", async (t) => {
  let closed = 0;
  const node = await mock(t, (response) => response.on("close", () => closed++).write("id: 1\ndata: {}\n\n"));
  const controller = new AbortController();
  const changes = (await connect(node.address).watch({ signal: controller.signal }))[Symbol.asyncIterator]();
  await changes.next();
  setImmediate(() => controller.abort());
  await assert.rejects(changes.next(), { name: "AbortError" });
  await until(() => closed === 2);
});

test("no cache answers a read", async (t) => {
  const node = await mock(t, [200, { memories: [] }]);
  await connect(node.address).list();
  assert.deepEqual(sent(node, "cache-control"), ["no-cache"]);
});

test("an error quotes no misplaced secret", () => {
  const secret = "c0de".repeat(16);
  const isSilent = (error) => !inspect(error).includes(secret);
  for (const text of [secret, `-----BEGIN PRIVATE KEY-----\n${secret}`]) {
    for (const name of ["cert", "certs"]) assert.throws(() => connect("localhost", { [name]: text }), isSilent);
  }
  assert.throws(() => connect(`mneme_${secret}`), isSilent);
});

test("a saved key goes only to its endpoints", async (t) => {
  const { address } = await serve(t);
  const other = await mock(t, [401, "{}"], [401, "{}"]);
  mneme("connection", "add", "work", "--endpoints", address, "--api-key", "saved");
  const scope = mneme("lease", "run", "x", "--connection=work", "--", "printenv", "MNEME_SAVED_FOR").trim();
  Object.assign(process.env, { MNEME_API_KEY: "saved", MNEME_SAVED_FOR: scope });
  t.after(() => ["MNEME_API_KEY", "MNEME_SAVED_FOR"].forEach((name) => delete process.env[name]));
  await assert.rejects(connect(other.address).list(), /was saved for/);
  process.env.MNEME_SAVED_FOR = scope.replace(address, other.address.replace("127.0.0.1", "localhost"));
  await assert.rejects(connect(other.address).list(), PermissionDenied);
  assert.deepEqual(sent(other, "authorization"), [undefined, "Bearer saved"]);
});

test("TLS works with a key whose file is read again after a 401", async (t) => {
  const certs = join(newDirectory(), "certs");
  mneme("certs", "create", "--directory", certs, "--nodes", "127.0.0.1");
  const asNode = ["--certs", join(certs, "node-1")];
  const { address } = await serve(t, ...asNode, "--require-client-cert");
  await assert.rejects(connect(address).list(), /requires TLS/);
  await assert.rejects(connect(`https://${address}`).list(), /TLS failed/);
  const { secret } = JSON.parse(
    mneme("keys", "create", "--json", ...asNode, "--endpoints", address, "--agent", "ada", "--may", "read"));
  const file = (process.env.MNEME_API_KEY_FILE = join(certs, "key"));
  t.after(() => delete process.env.MNEME_API_KEY_FILE);
  process.env.MNEME_API_KEY = " ";
  t.after(() => delete process.env.MNEME_API_KEY);
  assert.throws(() => connect(address), /MNEME_API_KEY_FILE: ENOENT$/);
  writeFileSync(file, "expired");
  const db = connect(address, { certs: join(certs, "client-admin") });
  await assert.rejects(db.list(), PermissionDenied);
  writeFileSync(file, `${secret}\n`);
  await Promise.all([db.list(), db.watch()]);
  writeFileSync(file, `\ufeff${secret}\r\n`);
  const authority = join(certs, "client-admin", "ca.crt");
  writeFileSync(authority, `\ufeff${readFileSync(authority)}`);
  await connect(address, { certs: join(certs, "client-admin") }).list();
  const denied = await db.remember("text").catch((error) => error);
  assert.equal(denied.status, 403);
  assert.ok(!inspect([db, denied], { depth: null, showHidden: true }).includes(secret));
});

test("a file that is not UTF-8 is named", (t) => {
  const file = (process.env.MNEME_API_KEY_FILE = join(newDirectory(), "saved"));
  t.after(() => delete process.env.MNEME_API_KEY_FILE);
  const isNamed = (error) => error.message.endsWith(`${file} is not UTF-8: save it as UTF-8`);
  for (const [text, encoding] of [["\ufeffkey", "utf16le"], ["key", "utf16le"], ["clé", "latin1"]]) {
    writeFileSync(file, text, encoding);
    assert.throws(() => connect("localhost"), isNamed);
    assert.throws(() => connect("localhost", { key: "key", ca: file }), isNamed);
  }
});

test("the warnings of a node are emitted, and change no result", async (t) => {
  const warnings = t.mock.method(process, "emitWarning", () => undefined).mock;
  const id = "a".repeat(36);
  const node = await mock(t, [200, { id, memories: [], archived: [id], warning: "take care" }]);
  const db = connect(node.address);
  assert.equal("warning" in await db.store("Port", "22"), false);
  assert.equal("warning" in await db.update(id, { content: "2200" }), false);
  assert.deepEqual(await db.list(), []);
  assert.deepEqual(await db.recall("port"), []);
  assert.equal(await db.forget(id), true);
  assert.equal(await db.delete(id), true);
  assert.equal((await db.erase(id)).warning, "take care");
  assert.equal((await db.correct(id, "22")).warning, "take care");
  assert.equal((await db.revert(id, "1")).warning, "take care");
  assert.deepEqual(warnings.calls.map((call) => call.arguments), Array(9).fill(["take care", "MnemeWarning"]));
});
