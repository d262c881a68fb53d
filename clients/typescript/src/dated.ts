// Stores a fact with its own date. Only an import takes a date, and it finds a known fact by its title.
import { createHash, randomUUID } from "node:crypto";
import { InvalidRequest } from "./errors.js";
import type { Session } from "./session.js";
import type { CallOptions, Fields, Remembered } from "./types.js";
import { kindOf, parse, stringify } from "./values.js";

const TITLE_BYTES_MAX = 80;
const ISO_TIME = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?)(Z|[+-]\d\d:\d\d)?)?$/i;

function hash(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 12);
}

/** Returns one spelling for each instant. A text without an offset is UTC, as it is for a node. */
function utc(text: string): string {
  const [, day, clock = "00:00", offset = "Z"] = ISO_TIME.exec(text) ?? [];
  const time = new Date(`${day}T${clock}${offset.toUpperCase()}`);
  // `Date` takes 30 February for a day in March.
  if (Number.isNaN(time.getTime()) || !new Date(day).toISOString().startsWith(day)) {
    throw new TypeError("createdAt must be a valid Date or a time in RFC 3339");
  }
  return time.toISOString().replace(/(\.000)?Z/, "+00:00");
}

/** Returns a JSON value with the members of its objects in order. */
function sorted(value: any): unknown {
  if (Array.isArray(value)) return value.map(sorted);
  if (kindOf(value) !== "Object") return value;
  return Object.fromEntries(Object.keys(value).sort().map((name) => [name, sorted(value[name])]));
}

/** Removes blank ends as a node does in `remember`. A text of several lines keeps its indentation. */
function trimmed(text: string): string {
  return text.trim().includes("\n") ? text.replace(/^\s*\n/, "").trimEnd() : text.trim();
}

/** Returns a title in the form that a node derives: the text or its start and hash, then a hash of the details. */
function title(content: string, details: unknown[]): string {
  const line = content.replace(/[\s\p{Cc}]+/gu, " ").trim();
  const start = line.slice(0, new TextEncoder().encodeInto(line, new Uint8Array(TITLE_BYTES_MAX)).read).trim();
  const text = start === content ? content : `${start}${start === line ? "" : "…"} #${hash(content)}`;
  return `${text} #${hash(details.map((part) => stringify(sorted(part))).join(""))}`;
}

/** Takes the body of a `remember` that has `created_at`. */
export async function importFact(session: Session, fact: Fields, { signal }: CallOptions): Promise<Remembered> {
  if (fact.ttl_secs !== undefined) throw new TypeError("createdAt excludes ttlSecs; set expiresAt with update()");
  const time = utc(fact.created_at);
  const content = trimmed(fact.content);
  const namespace: string = fact.namespace?.trim() ?? "global";
  const metadata: Fields = parse(stringify(fact.metadata ?? {}));
  const tags: string[] = fact.tags ?? [];
  const details = Object.keys(metadata).length + tags.length > 0 ? [metadata, [...tags].sort(), time] : [time];
  // The id outlasts an erasure, so it must not reveal the text.
  const id = randomUUID();
  const row = {
    id, namespace, title: title(content, details), content, tags, tier: "long", source: "api",
    metadata: { ...metadata, agent_id: await session.caller({ signal }) ?? undefined, derived_title: hash(content) },
    created_at: time, updated_at: time,
  };
  const { body } = await session.write("POST", "/api/v1/import", { memories: [row], on_conflict: "skip" }, { signal });
  if (body.errors.length > 0) throw new InvalidRequest(body.errors[0].replace(`${id}: `, ""), 400, body);
  return { id: body.merged[id] ?? id, namespace, created: body.created > 0, related: [] };
}
