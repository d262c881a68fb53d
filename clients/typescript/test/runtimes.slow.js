// Uses the installed tarball under Node, Bun and Deno. It needs a network namespace of its own.
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { project, stop } from "./installed.js";
import { freePort, mneme, mock, newDirectory, serve, until } from "./nodes.js";

const RUNTIMES = { Node: [process.execPath], Bun: ["bun"], Deno: ["deno", "run", "--allow-all"] };
const IMPORTS = 'import assert from "node:assert/strict"; import * as mnemedb from "mnemedb";';
const example = (name) => readFileSync(join(project, name), "utf8");

// A runtime that ignores the path of a socket connects here, and so does one that sends such a request to a proxy.
let strays = 0;
await once(createServer((socket) => socket.destroy(void strays++)).listen(80).unref(), "listening");

async function output([program, ...words], source, variables = {}) {
  writeFileSync(join(project, "main.js"), source);
  const options = { cwd: project, env: { ...process.env, ...variables }, timeout: 25_000 };
  strays = 0;
  const running = promisify(execFile)(program, [...words, "main.js"], options);
  return (await running.finally(() => assert.equal(strays, 0, "connections to port 80"))).stdout;
}

for (const [name, runtime] of Object.entries(RUNTIMES)) {
  /** Runs a function in the runtime. It gets the package and these arguments, and may use `assert`. */
  const call = (work, ...values) =>
    output(runtime, `${IMPORTS} await (${work})(mnemedb, ...${JSON.stringify(values)})`);

  test(`${name} runs the examples, also with a proxy in the environment`, async (t) => {
    const directory = join(project, "memory");
    t.after(() => stop(directory).then(() => rmSync(directory, { recursive: true })));
    assert.equal(await output(runtime, example("guide.js")), "Ann drinks tea\nbuy coffee\nrecordPut profile\n");
    assert.equal(await output(runtime, example("readme.js"), { HTTP_PROXY: "http://127.0.0.1" }), "Ann drinks tea\n");
  });

  test(`${name} keeps stores with long paths apart, and starts a stopped one again`, () =>
    call(async ({ open, stop: stopNode }, parent) => {
      const paths = ["a".repeat(120), "b".repeat(120), "c"].map((child) => `${parent}/${child}`);
      for (const path of paths) {
        const db = await open(path);
        await db.remember(path);
        await stopNode(path);
        assert.equal(await db.count(), 1);
      }
      for (const path of paths) await stopNode(path);
    }, newDirectory()));

  test(`${name} reports a wrong address at once`, async () =>
    call(async ({ connect, Unavailable }, ...addresses) => {
      for (const address of addresses) {
        await assert.rejects(connect(address).remember("text"), Unavailable);
        await assert.rejects(connect(address).lease("a", () => {}, { waitSecs: 5 }), Unavailable);
      }
    }, `127.0.0.1:${await freePort()}`, "node.invalid", `unix:${project}/none`));

  test(`${name} reports a lost or unfinished response as an unknown outcome`, async (t) => {
    for (const answer of [(response) => response.destroy(), () => {}, (response) => response.write("{")]) {
      await call(async ({ connect, OutcomeUnknown }, address) => {
        const db = connect(address, { timeoutMs: 300 });
        await assert.rejects(db.remember("text"), OutcomeUnknown);
        await assert.rejects(db.lease("a", () => {}, { waitSecs: 1 }), OutcomeUnknown);
      }, (await mock(t, answer)).address);
    }
  });

  test(`${name} does not take a node that died during a write for one that was never reached`, async (t) => {
    const die = (response) => response.socket.server.close().closeAllConnections();
    await call(async ({ connect, OutcomeUnknown }, address) => {
      const db = connect(address, { timeoutMs: 1000 });
      await db.list();
      await assert.rejects(db.delete("12345678"), OutcomeUnknown);
    }, (await mock(t, [200, { memories: [] }], die)).address);
  });

  test(`${name} uses certificates from files and from text, and trusts no others`, async (t) => {
    const [own, other] = [newDirectory(), newDirectory()];
    for (const directory of [own, other]) mneme("certs", "create", "--directory", directory, "--nodes", "127.0.0.1");
    const node = await serve(t, "--certs", join(own, "node-1"), "--require-client-cert");
    const certs = join(own, "client-admin");
    const [ca, ...cert] = ["ca.crt", "tls.crt", "tls.key"].map((file) => readFileSync(join(certs, file), "utf8"));
    const printed = await call(async ({ connect }, address, right, wrong) => {
      for (const options of right) {
        const db = connect(address, { ...options, key: "hidden" });
        console.log(db, await db.remember("text"));
      }
      for (const options of wrong) await assert.rejects(connect(address, options).remember("text"), /TLS failed/);
    }, `https://${node.address}`, [{ certs }, { ca, cert }], [{}, { ca: join(other, "ca.crt"), cert }]);
    assert.doesNotMatch(printed, /hidden|PRIVATE/);
  });
}

test("Node runs the README's example against a fleet", async (t) => {
  const words = ["fleet", "up", "--shards=2", "--base-port=22300", `--directory=${newDirectory()}`];
  const fleet = spawn(process.env.MNEME_EXECUTABLE, words, { stdio: ["ignore", "pipe", "inherit"] });
  t.after(() => fleet.kill("SIGINT") && once(fleet, "exit"));
  let log = "";
  fleet.stdout.on("data", (data) => (log += data));
  await until(() => log.includes("Ctrl-C"));
  mneme("fleet", "move", "users", "--to", "s2", "--endpoints", "127.0.0.1:22300");
  const source = example("readme.js").replace("{ open }", "{ connect }").replace(/open\(.*?\)/, "connect()");
  assert.equal(await output(RUNTIMES.Node, source, { MNEME_ENDPOINTS: "127.0.0.1:22300" }), "Ann drinks tea\n");
});
