// What an application needs for each of its users: a namespace, the text for a prompt, an export and a review.
import { anyText, fields, segment, text, WRITE } from "./arguments.js";
import { Eraser } from "./erasure.js";
import { Memories, reporting, utcOffsetMinutes } from "./memories.js";
import { Records } from "./records.js";
import { withQuery } from "./session.js";
import type { Session } from "./session.js";
import type {
  ApprovalRequest, CallOptions, ContextOptions, Fields, NamespaceErasure, NamespaceErasureOptions, UserId,
  WriteOptions,
} from "./types.js";

const PENDING = "/api/v1/pending";
const ESCAPED = /[%/\\\p{White_Space}\p{Cc}]|^\.\.?$|^\*\*?$/gu;
const ESCAPED_UNLESS_COMPOSED = /[^!-~]|[%/\\]/gu;

/** Returns `users/ID`. Special characters are escaped, so that no two ids share a namespace or are nested. */
export function userNamespace(userId: UserId): string {
  const isNumber = typeof userId === "bigint" || Number.isSafeInteger(userId);
  const name: string = text(isNumber ? String(userId) : userId, "userId");
  if (/\p{Surrogate}/u.test(name)) throw new TypeError("userId has half of a character");
  const escape = (found: string): string =>
    Array.from(Buffer.from(found), (byte) => "%" + byte.toString(16).toUpperCase().padStart(2, "0")).join("");
  return "users/" + name.replace(name === name.normalize("NFC") ? ESCAPED : ESCAPED_UNLESS_COMPOSED, escape);
}

/** The methods of `Client` for the users of an application, and for the review of writes. */
export class Users extends Memories {
  readonly #session: Session;

  /** @internal */
  constructor(session: Session) {
    super(session);
    this.#session = session;
  }

  /** Returns the text to add to a prompt: the pinned facts, and the current ones that match. It may be empty. */
  async context(query: string, options: ContextOptions): Promise<string> {
    const { time_zone: zone, ...rest } = fields(options, "namespace filter budgetTokens timeZone signal");
    const request = {
      ...rest, namespace: text(rest.namespace, "namespace"), utc_offset_minutes: utcOffsetMinutes(zone),
      query: anyText(query, "query").replace(/\p{Surrogate}/gu, "\uFFFD"),
    };
    return (await this.#session.read("/api/v2/context", request, options)).body.text;
  }

  /** Erases `userNamespace(userId)`, and what the adapters have stored for that id. After an error, repeat the call. */
  async eraseUser(userId: UserId, options: NamespaceErasureOptions = {}): Promise<NamespaceErasure> {
    const { wait_secs: waitSecs = 2 } = fields(options, `waitSecs ${WRITE}`);
    const eraser = new Eraser(this.#session, userNamespace(userId), options, true);
    return eraser.run(waitSecs).catch(reporting(eraser.ids, "erased memories and requests"));
  }

  /**
   * Returns what `eraseUser` would erase, without history. `mneme import` restores her namespace from it, but not
   * `adapter_records`, which are the adapters' records elsewhere. `not_exported` names similar places.
   */
  async exportUser(userId: UserId, options: CallOptions = {}): Promise<Fields> {
    fields(options, "signal");
    const query = { namespace: userNamespace(userId) };
    const { body } = await this.#session.get("/api/v2/export", query, options);
    const shards: Fields[] = (await this.#session.get("/api/v2/shards", {}, options)).body.shards;
    const own = new Map<string, string[]>();
    const similar = new Set<string>();
    for (const shard of shards.length > 0 ? shards.map(({ name }) => name) : [undefined]) {
      const target = withQuery("/api/v2/export/similar", query);
      const places = (await this.#session.send({ method: "GET", target, shard, signal: options.signal })).body;
      for (const space of places.user_spaces as string[][]) {
        own.set(space.map((label) => label.replace(/\//g, "\\")).join("/"), space);
      }
      const roots = places.scopes.map(({ root }: Fields) => root);
      for (const name of [...places.namespaces, ...places.spaces, ...roots]) similar.add(name);
    }
    const records: Fields[] = [];
    for (const prefix of own.values()) {
      for (const { value, ...record } of await new Records(this.#session).find({ prefix, ...options })) {
        const isBinary = value instanceof Uint8Array;
        records.push({ ...record, ...(isBinary ? { bytes: Buffer.from(value).toString("base64") } : { value }) });
      }
    }
    return { ...body, adapter_records: records, not_exported: [...similar].filter((name) => !own.has(name)).sort() };
  }

  /** Lists the writes that wait for approval, newest first. */
  async pending(options: CallOptions = {}): Promise<ApprovalRequest[]> {
    fields(options, "signal");
    const requests: ApprovalRequest[] = [];
    for (let cursor = ""; cursor !== null;) {
      const { body } = await this.#session.get(PENDING, { status: "pending", cursor }, options);
      for (const row of body.pending) {
        requests.push({
          id: row.id, action: row.action_type, namespace: row.namespace, requestedBy: row.requested_by,
          requestedAt: new Date(row.requested_at), currentContent: row.replaces?.content,
          content: ["store", "update"].includes(row.action_type) ? row.payload.content : undefined,
        });
      }
      cursor = body.next;
    }
    return requests;
  }

  /** Approves a request. Returns whether it was carried out, and false if it needs more votes. */
  async approve(id: string, options: WriteOptions = {}): Promise<boolean> {
    const path = `${PENDING}/${segment(id, "id")}/approve`;
    return (await this.#session.write("POST", path, fields(options, WRITE), options)).body.approved;
  }

  /** Rejects a request. */
  async reject(id: string, options: WriteOptions = {}): Promise<void> {
    await this.#session.write("POST", `${PENDING}/${segment(id, "id")}/reject`, fields(options, WRITE), options);
  }
}
