// Programs that must keep compiling. programs.test.js checks them.
import type { Client, Erasure, NamespaceErasure } from "mnemedb";

function logged<Arguments extends unknown[], Result>(call: (...given: Arguments) => Result) {
  return (...given: Arguments): Result => call(...given);
}

// Inference takes a method's last overload, so that of the earlier release must stay last.
export const wrapped = (db: Client): Promise<Erasure> => logged(db.erase.bind(db))("3f2a91c0");
export const inferred = (erasure: Erasure): Awaited<ReturnType<Client["erase"]>> => erasure;
export const subtree = (db: Client): Promise<NamespaceErasure> => db.erase({ namespace: "users/ann" });
