// Checks arguments at run time, because a missing or misspelt one must not widen what a call reads or changes.
import type { Fields } from "./types.js";
import { kindOf, stringify } from "./values.js";

/** Returns an argument in the form of the API, or throws. */
type Rule = (value: any, name: string) => any;

function rule(expected: string, holds: (value: any) => boolean, convert: Rule = (value) => value): Rule {
  return (value, name) => {
    // The message does not quote the value, which may be a secret.
    if (!holds(value)) throw new TypeError(`${name} must be ${expected}`);
    return convert(value, name);
  };
}

const matches = (pattern: RegExp) => (value: unknown) => typeof value === "string" && pattern.test(value);
const oneOf = (...choices: string[]) => rule(`one of ${choices.join(", ")}`, (value) => choices.includes(value));
const oneOrMore = (item: Rule): Rule => (value, name) =>
  Array.from(Array.isArray(value) ? value : [value], (member) => item(member, name));
const some = (items: Rule) => rule("given and not empty", (value) => value?.length !== 0, items);

export const text = rule("a string that is not blank", matches(/\S/));
/** A text of a memory or a query. Half of a character, as `slice` can leave it, becomes U+FFFD. */
export const prose: Rule = (value, name) => text(value, name).replace(/\p{Surrogate}/gu, "\uFFFD");
export const anyText = rule("a string", (value) => typeof value === "string");
export const array = rule("an array", Array.isArray, (value) => Array.from(value));
// The getters and inherited members of any other object would be left out.
export const object = rule("a plain object", (value) =>
  kindOf(value) === "Object" && Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) === null);
const label = rule("a string that is not empty", matches(/./s));
export const labels = oneOrMore(label);
export const labelPattern = rule("a label or an array", (value) => value !== null,
  oneOrMore((value, name) => (value === null ? null : label(value, name))));
export const someTags = some(oneOrMore(text));
const flag = rule("true or false", (value) => typeof value === "boolean");
const number = rule("a finite number", Number.isFinite);
const count = rule("an integer that is not negative", (value) => Number.isSafeInteger(value) && value >= 0);
const word = rule("1 to 128 visible ASCII characters", matches(/^[!-~]{1,128}$/));
export const time = rule(
  "a valid Date or a time in RFC 3339",
  (value) => (kindOf(value) === "Date" ? !Number.isNaN(value.getTime()) : matches(/^\d{4}-/)(value)),
  (value) => (typeof value === "string" ? value : value.toISOString()));
const vector = rule(
  "an array of finite numbers",
  (value) => /^(Float\d+)?Array$/.test(kindOf(value)) && value.every(Number.isFinite),
  (value) => Array.from(value));

export function version(value: unknown, name: string): bigint {
  const digits = typeof value === "bigint" || Number.isSafeInteger(value) ? String(value) : value;
  return BigInt(rule("the version of a memory or record", matches(/^\d+$/))(digits, name));
}

/** Returns one segment of a path. A URL resolves `.` and `..` even if they are escaped. */
export function segment(value: string, name: string): string {
  if (/^\.\.?$/.test(text(value, name))) throw new TypeError(`${name} must not be "." or ".."`);
  return encodeURIComponent(value);
}

/** Options that select or guard data. Unlike the others, they must not be present and undefined. */
const SELECTORS: Partial<Record<string, Rule>> = {
  namespace: text, tag: text, agentId: word, after: text, query: prose, ifVersion: version,
  space: some(labels), prefix: some(labels), key: anyText, keyPrefix: label, keyFrom: anyText, keyBefore: anyText,
  filter: (value, name) => stringify(object(value, name), true) && value,
  ifLease: (value, name) => rule("a lease or its condition", matches(/.\/\d+$/))(value?.condition ?? value, name),
};

const SETTINGS: Record<string, Rule> = {
  title: prose, content: prose, text: anyText, cursor: text, op: text, idempotencyKey: word,
  executable: text, ca: text, certs: text, cert: some(oneOrMore(text)),
  tags: oneOrMore(text), metadata: object, since: time, until: time, expiresAt: time, createdAt: time,
  priority: count, limit: count, offset: count, depth: count, budgetTokens: count, waitSecs: count,
  confidence: number, minScore: number, ttlSecs: number,
  subtree: flag, partial: flag, touch: flag, laterFacts: flag, snippet: flag, ifAbsent: flag, orSkip: flag,
  oldest: flag, renew: flag, withVectors: flag, descending: flag, values: flag, counts: flag, labels: flag,
  related: flag, superseded: flag, pin: flag, timeZone: text,
  tier: oneOf("short", "mid", "long"),
  order: oneOf("key", "version"),
  consistency: oneOf("linearizable", "lease", "stale"),
  value: (value) => value,
  vector,
  vectors: (value, name) => array(value, name).map((member: unknown) => vector(member, name)),
  timeoutMs: rule("above 0 and at most 1e9", (value) => Number.isFinite(value) && value > 0 && value <= 1e9),
  signal: rule("an AbortSignal", (value) => typeof value?.throwIfAborted === "function"),
};

/**
 * Checks options, and returns them as fields of the API, without `signal` and `idempotencyKey`.
 * @param names The permitted options, with blanks between them.
 * @param selectors Rules that replace the usual ones.
 */
export function fields(options: unknown, names: string, selectors: typeof SELECTORS = {}): Fields {
  const permitted = names.split(" ");
  const result: Fields = {};
  for (const [name, value] of Object.entries(object(options, "options"))) {
    if (!permitted.includes(name)) throw new TypeError(`unknown option ${name}; use ${permitted.join(", ")}`);
    const selector = selectors[name] ?? SELECTORS[name];
    if (value === undefined && selector) throw new TypeError(`${name} is undefined`);
    if (value === undefined) continue;
    const converted = (selector ?? SETTINGS[name])(value, name);
    if (name === "signal" || name === "idempotencyKey") continue;
    result[name.replace(/[A-Z]/g, "_$&").toLowerCase()] = converted;
  }
  return result;
}

/** The options of every write. */
export const WRITE = "idempotencyKey signal";
