// Calls every public function with missing, empty and wrongly typed arguments, beside another user's data.
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect, isDeepStrictEqual } from "node:util";
import * as mnemedb from "mnemedb";
import { mock, newDirectory } from "./nodes.js";

const WRONG = [undefined, null, "", " ", [], {}, [undefined], [""], 0, NaN, false, new Map(), Symbol(), () => {}];
const ID = "00000000-0000-4000-8000-000000000000";
const own = { namespace: "bob" };

// Each argument is a right value, followed by those of WRONG that are right too. The last argument has the options.
const optional = (options = {}) => [options, undefined, {}];
const space = ["bob", " "];
const key = ["key", "", " "];
const value = [1, null, "", " ", [], {}, [""], 0, false];
const CLIENT = {
  remember: [["tea"], optional(own)],
  rememberMany: [[["tea"], []], optional(own)],
  store: [["Drink"], ["tea"], optional(own)],
  recall: [["tea"], optional(own)],
  context: [["tea", "", " "], [own]],
  eraseUser: [["bob", 0], optional()],
  exportUser: [["bob", 0], optional()],
  pending: [optional()],
  approve: [[ID], optional()],
  reject: [[ID], optional()],
  get: [[ID], optional()],
  list: [optional(own)],
  count: [optional(own)],
  update: [[ID], [{ content: "tea" }]],
  correct: [[ID], ["tea"], optional()],
  forget: [[ID], optional()],
  forgetAll: [[own]],
  delete: [[ID], optional()],
  erase: [[ID], optional()],
  history: [[ID], optional()],
  revert: [[ID], ["1", 0], optional()],
  watch: [optional(own)],
  lease: [["bob"], [WRONG.at(-1)], optional()],
  leases: [optional()],
  withOptions: [[{}]],
  close: [],
};
const RECORDS = {
  write: [[[]], optional()],
  read: [[[]], optional()],
  get: [space, key, optional()],
  find: [[{ space: "bob" }]],
  put: [space, key, value, optional()],
  append: [space, value, optional()],
  delete: [space, key, optional()],
  pop: [space, optional()],
  erase: [[{ space: "bob", key: "key" }]],
  spaces: [optional({ prefix: "bob" })],
};

function methods(object) {
  const parent = Object.getPrototypeOf(object);
  if (parent === Object.prototype) return [];
  return [...Object.getOwnPropertyNames(parent).filter((name) => name !== "constructor"), ...methods(parent)];
}

/** Accepts a TypeError of the package, but not one that the engine raised for an unchecked value. */
const isExplained = (error) => error instanceof TypeError && !/^Cannot |is not (a func|iter)/.test(error.message);

test("a wrong argument is refused before any request", async (t) => {
  const { address, requests } = await mock(t, [400, {}]);
  const db = mnemedb.connect(address);
  const path = [[newDirectory()], optional()];
  const functions = {
    connect: [[address], optional()], open: path, stop: path, temporary: [optional()], userNamespace: [["bob", 0]],
  };
  for (const [target, table] of [[db, CLIENT], [db.records, RECORDS], [mnemedb, functions]]) {
    const names = target === mnemedb ? Object.keys(target).filter((name) => /^[a-z]/.test(name)) : methods(target);
    assert.deepEqual(Object.keys(table).sort(), names.sort());
    for (const [name, parameters] of Object.entries(table)) {
      for (const [position, right] of parameters.entries()) {
        for (const wrong of WRONG.filter((each) => !right.some((other) => isDeepStrictEqual(each, other)))) {
          const given = parameters.map(([usual], index) => (index === position ? wrong : usual));
          await assert.rejects(async () => target[name](...given), isExplained, `${name} ${inspect(given)}`);
        }
      }
    }
  }
  for (const call of [
    () => db.recall("tea", { filter: { user: undefined } }),
    () => db.recall("tea", { tags: [] }),
    () => db.list(Object.create(own)),
    () => db.forgetAll({ filter: {} }),
    () => db.forgetAll({ filter: { $or: [{ $and: [] }] } }),
    () => db.forgetAll({ filter: { $not: { $or: [] } } }),
    () => db.forgetAll({ namespace: "bob/**" }),
    () => db.forgetAll({ subtree: true }),
    () => db.delete(ID, { ifVersion: undefined }),
    () => db.delete(ID, { ifVersion: 2 ** 53 }),
    () => db.delete(".."),
    () => db.rememberMany(["tea", { role: "user", content: [{ type: "image" }] }]),
    () => db.rememberMany([{ role: "user", parts: ["tea"] }]),
    () => db.records.erase({ space: "bob" }),
    () => db.records.erase({ prefix: [] }),
    () => db.records.write([{ op: "delete", space: "bob" }]),
    () => db.records.write([{ op: "delete_prefix", prefix: [] }]),
    () => db.records.write([{ op: "delete_prefix", space: "bob", keyPrefix: "" }]),
  ]) await assert.rejects(call, isExplained, String(call));
  assert.deepEqual(requests, []);
});

test("a wrong option or a short id reaches nobody else's data", async (t) => {
  const db = await mnemedb.temporary();
  t.after(() => db.close());
  const { id } = await db.store("Drink", "secret tea", { namespace: "ann" });
  await db.records.put("secret", "key", "secret");
  const state = () => Promise.all([db.get(id), db.records.find({ space: "secret" })]);
  const before = await state();
  for (const [target, table] of [[db, CLIENT], [db.records, RECORDS]]) {
    for (const [name, parameters] of Object.entries(table).filter(([, list]) => list.length > 0)) {
      const usual = parameters.map(([first]) => first);
      const call = async (options) => target[name](...usual.slice(0, -1), { ...usual.at(-1), ...options });
      const { message } = await call({ misspelt: 1 }).catch((error) => error);
      for (const option of message.split("; use ")[1].split(", ")) {
        // In a read, an empty prefix is the way to select everything.
        for (const wrong of WRONG.filter((each) => option !== "prefix" || !isDeepStrictEqual(each, []))) {
          const result = await call({ [option]: wrong }).catch((error) => {
            if (!isExplained(error) && !(error instanceof mnemedb.Refused)) throw error;
          });
          assert.doesNotMatch(JSON.stringify([result]), /secret/, `${name} with ${option}: ${inspect(wrong)}`);
        }
      }
    }
  }
  // With 17 memories, at least one digit is an ambiguous prefix.
  await Promise.all(Array.from({ length: 16 }, (_, number) => db.store(`${number}`, "text", own)));
  const tooShort = { name: "InvalidRequest", message: /at least 6/ };
  for (const memory of await db.list()) await assert.rejects(db.delete(memory.id[0]), tooShort);
  const short = id.slice(0, 5);
  for (const name of ["get", "forget", "delete", "update", "correct", "erase", "history", "revert"]) {
    await assert.rejects(db[name](short, ...CLIENT[name].slice(1).map(([first]) => first)), tooShort);
  }
  assert.deepEqual(await state(), before);
});
