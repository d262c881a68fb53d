// Converts between JavaScript's values and those of the API, without rounding or dropping any.
import { randomBytes } from "node:crypto";
import type { Fields, Page } from "./types.js";

/** Returns "Object", "Date", "Map" and so on. Unlike `instanceof`, this works for the values of a test's sandbox. */
export function kindOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice(8, -1);
}

/** Returns JSON. An undefined member is left out, except in a filter, which would then select more. */
export function stringify(value: any, isFilter = false, parents: unknown[] = []): string {
  const kind = kindOf(value);
  if (kind === "BigInt") return String(value);
  if (Number.isFinite(value)) {
    // The exponent keeps `parse` from returning a bigint for a number.
    return Math.abs(value) > Number.MAX_SAFE_INTEGER ? value.toExponential() : String(value);
  }
  if (["String", "Boolean", "Null"].includes(kind)) return JSON.stringify(value);
  if (kind === "Date" && Number.isNaN(value.getTime())) throw new TypeError("a date is invalid");
  if (parents.includes(value)) throw new TypeError("a value contains itself");
  const nested = (member: unknown) => stringify(member, isFilter, [...parents, value]);
  if (typeof value?.toJSON === "function" && kind !== "Uint8Array") return nested(value.toJSON());
  if (kind === "Array") return `[${Array.from(value, nested).join(",")}]`;
  if (kind !== "Object") {
    const what = kind === "Number" || value === undefined ? value : `a value of type ${kind}`;
    throw new TypeError(`${isFilter ? "a filter" : "JSON"} cannot hold ${what}`);
  }
  const members = Object.entries(value).filter(([, member]) => isFilter || member !== undefined);
  return `{${members.map(([name, member]) => `${JSON.stringify(name)}:${nested(member)}`).join(",")}}`;
}

/** Parses JSON. An integer that a number would round becomes a bigint. */
export function parse(text: string): any {
  if (!/[:,[\s]-?\d{16}/.test(text)) return JSON.parse(text);
  // In Node 20 a reviver does not see the digits, so they reach it as a marked string.
  const mark = randomBytes(16).toString("hex");
  let isInString = false;
  const marked = text.replace(/\\.|"|(?<![\d.eE+-])-?\d{16}[\d.eE+-]*/g, (token) => {
    if (token === '"') isInString = !isInString;
    return !isInString && /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token)) ? `"${mark}${token}"` : token;
  });
  return JSON.parse(marked, (_, value) =>
    typeof value === "string" && value.startsWith(mark) ? BigInt(value.slice(mark.length)) : value);
}

// A node sends few distinct names, and converting each of them again would take a sixth of a recall's time.
const camelCaseNames = new Map<string, string>();

function camelCase(field: string): string {
  const name = camelCaseNames.get(field) ?? field.replace(/_(.)/g, (_, letter) => letter.toUpperCase());
  camelCaseNames.set(field, name);
  return name;
}

/** Returns an object of a response in the form of types.ts. It leaves metadata and values as they are. */
export function decode<T>(fields: Fields): T {
  const result: Fields = {};
  for (const [field, value] of Object.entries(fields)) {
    const name = camelCase(field);
    if (value === null && name !== "value") continue;
    if (name === "bytes") result.value = new Uint8Array(Buffer.from(value, "base64"));
    else if (name === "record") result.record = decode(value);
    else if (name === "version" || name === "token") result[name] = String(value);
    else result[name] = field === "at" || field.endsWith("_at") ? new Date(value) : value;
  }
  return result as T;
}

/** Returns an empty page, which prints and compares as a plain array. */
export function newPage<T>(): Page<T> {
  const hidden = { writable: true };
  const properties = { position: hidden, cursor: hidden, hint: hidden, missingShards: { ...hidden, value: [] } };
  return Object.defineProperties([] as T[], properties) as Page<T>;
}
