// Uses the installed tarball under Node.
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { connect, project, run, stop } from "./installed.js";
import { freePort, serve, until } from "./nodes.js";

test("the examples of the README and the guide compile and run", (t) => {
  t.after(() => stop(join(project, "memory")));
  assert.equal(run(process.execPath, "readme.js"), "Ann drinks tea\n");
  assert.equal(run(process.execPath, "guide.js"), "Ann drinks tea\nbuy coffee\nrecordPut profile\n");
});

test("1,000 appends under a lease and their watch survive five killed leaders", async (t) => {
  const peers = await Promise.all([1, 2, 3].map(async (id) => `--peer=${id}=127.0.0.1:${await freePort()}`));
  const nodes = await Promise.all([1, 2, 3].map((id) => serve(t, `--node-id=${id}`, ...peers)));
  const leads = ({ address }) => fetch(`http://${address}/cluster/v1/status`)
    .then(async (response) => (await response.json()).role === "leader", () => false);
  const leader = () => until(async () => nodes[(await Promise.all(nodes.map(leads))).indexOf(true)]);
  // The first leader comes first, so that the watch is certain to lose its node.
  const db = connect([...new Set([await leader(), ...nodes])].map(({ address }) => address), { timeoutMs: 60_000 });
  t.after(() => db.close());
  const watch = await db.watch({ namespace: "log" });
  const [keys, seen] = [[], []];
  const follow = async () => {
    for await (const { key } of watch) {
      if (key === "end") break;
      seen.push(key);
    }
  };
  const restart = async (node) => {
    const count = keys.length;
    // The delay lets the kill fall at any point of an append.
    await new Promise((resolve) => setTimeout(resolve, 5 * Math.random()));
    await node.kill();
    await until(() => keys.length > count + 50);
    await node.start();
  };
  const append = async () => {
    let restarted;
    for (let number = 0; number < 1000; number++) {
      if (number % 200 === 100) {
        await restarted;
        restarted = restart(await leader());
      }
      keys.push(await db.records.append("log", number));
    }
    await restarted;
    await db.records.put("log", "end", null);
  };
  await Promise.all([follow(), db.lease("log", append)]);
  const records = await db.records.find({ space: "log", keyBefore: "end" });
  assert.deepEqual(records.map(({ key, value }) => [value, key]), [...keys.entries()]);
  assert.deepEqual(seen, keys);
});

test("reads continue beyond one response", async (t) => {
  const db = connect((await serve(t)).address);
  const steps = Array.from({ length: 1000 }, (_, value) => ({ op: "append", space: "many", value }));
  for (let batch = 0; batch < 11; batch++) await db.records.write(steps);
  await db.records.put("one", "key", 1);
  const pages = await db.records.read([{ space: "many", offset: 5 }, { space: "one", key: "key" }]);
  assert.deepEqual(pages.map((page) => page.length), [10_995, 1]);
  const scope = { namespace: "many" };
  await Promise.all(Array.from({ length: 1100 }, (_, number) => db.store(`${number}`, "text", scope)));
  assert.deepEqual([await db.count(scope), (await db.forgetAll(scope)).length, await db.count(scope)], [1100, 1100, 0]);
});
