// Real nodes and mock servers for the tests. Importing this keeps the user's settings and stores out of them.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";

export const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const MNEME = resolve(process.env.MNEME_EXECUTABLE ?? join(ROOT, ".build/debug/mneme"));
const HOME = mkdtempSync(join(tmpdir(), "mneme-test-"));
for (const name of Object.keys(process.env)) if (/^(MNEME|XDG)_|_proxy$/i.test(name)) delete process.env[name];
Object.assign(process.env, { HOME, MNEME_EXECUTABLE: MNEME, MNEME_EMBEDDINGS: "off", MNEME_IDLE_SECONDS: "30" });
process.on("exit", () => rmSync(HOME, { recursive: true, force: true }));

export const newDirectory = () => mkdtempSync(join(HOME, "test-"));
export const mneme = (...words) => execFileSync(MNEME, words, { encoding: "utf8", stdio: "pipe" });

/** Returns the first truthy result of `condition`. */
export async function until(condition) {
  for (const deadline = Date.now() + 60_000; Date.now() < deadline; await sleep(20)) {
    const result = await condition();
    if (result) return result;
  }
  assert.fail(`still false: ${condition}`);
}

let portOffset = randomInt(200);

/** Listens below the ephemeral ports, so that no connection takes the port of a node while it restarts. */
function listen(server) {
  return until(() => {
    const port = 22_000 + (portOffset++ % 200);
    return once(server.listen(port, "127.0.0.1"), "listening").then(() => port, () => false);
  });
}

export async function freePort() {
  const server = createServer();
  const port = await listen(server);
  await new Promise((done) => server.close(done));
  return port;
}

/** Runs `mneme serve` until the test ends. After `kill`, `start` restarts it with the same data and port. */
export async function serve(test, ...flags) {
  const port = await freePort();
  const directory = newDirectory();
  const words = ["serve", "--data-dir", directory, "--port", port, "--exit-with-parent", ...flags];
  let child, exited;
  const node = {
    address: `127.0.0.1:${port}`,
    directory,
    async start() {
      let log = "";
      child = spawn(MNEME, words, { stdio: ["ignore", "ignore", "pipe"] });
      child.stderr.on("data", (data) => (log += data));
      exited = once(child, "exit");
      await until(() => {
        assert.equal(child.exitCode, null, log);
        const socket = connect(port, "127.0.0.1");
        return once(socket, "connect").then(() => socket.destroy(), () => false);
      });
    },
    async kill() {
      child.kill("SIGKILL");
      await exited;
    },
  };
  test.after(node.kill);
  await node.start();
  return node;
}

/** Imitates a node. Each request gets the next answer, or the last: a function, or `[status, body, headers]`. */
export async function mock(test, ...answers) {
  const { server, requests } = mockServer(test, ...answers);
  return { address: `127.0.0.1:${await listen(server)}`, requests };
}

/** The server of `mock`, which does not listen yet. */
export function mockServer(test, ...answers) {
  const requests = [];
  const server = createServer((request, response) => {
    let content = "";
    request.on("data", (part) => (content += part)).on("end", () => {
      requests.push({ url: request.url, headers: request.headers, body: content });
      const answer = answers.length > 1 ? answers.shift() : answers[0];
      response.setHeader("X-Mneme-Applied-Index", "1");
      if (typeof answer === "function") return answer(response);
      const [status, body, headers] = answer;
      response.writeHead(status, headers).end(typeof body === "string" ? body : JSON.stringify(body));
    });
  });
  test.after(() => {
    server.close();
    server.closeAllConnections();
  });
  return { server, requests };
}
