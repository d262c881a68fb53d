export { Client, connect, open, stop, temporary } from "./client.js";
export { userNamespace } from "./users.js";
export * from "./errors.js";
export * from "./types.js";
export type { Lease } from "./leases.js";
export type { Records } from "./records.js";
export type { Watch } from "./watch.js";
