import { array, fields, prose, segment, someTags, text, version, WRITE } from "./arguments.js";
import { Eraser } from "./erasure.js";
import { MnemeError, NotFound } from "./errors.js";
import { readMessages } from "./messages.js";
import { approvalPending } from "./responses.js";
import type { Reply } from "./responses.js";
import { newKey } from "./session.js";
import type { Session } from "./session.js";
import type {
  CallOptions, ChatItem, Corrected, CorrectOptions, Erasure, FactOptions, Fields, FoundMemory, History, IfVersion,
  ListOptions, Memory, MemoryVersion, NamespaceErasure, NamespaceErasureOptions, Page, RecallOptions, Remembered,
  RememberedList, RememberOptions, ScoredMemory, Selection, Stored, StoreOptions, UpdateOptions, Version, WriteOptions,
} from "./types.js";
import { decode, newPage, stringify } from "./values.js";

const V1 = "/api/v1/memories";
const V2 = "/api/v2/memories";
const RECALL_LIMIT_MAX = 50;
const BATCH_MAX = 1000;
const ITEMS_MAX = 100;
const ITEM_BYTES_MAX = 500_000;
const TEXT = `namespace tags metadata ttlSecs ${WRITE}`;
const REMEMBER = `${TEXT} related`;
const SCOPE = "namespace subtree filter signal";
const SEARCH = `${SCOPE} since until limit partial`;
const RECALL = `${SEARCH} tags budgetTokens touch minScore laterFacts snippet superseded timeZone`;
const AUTHOR_IS_RESERVED = "metadata.agent_id is set by the node; use the client's option agentId, or another name";

/** The authors of the memories that this process has read, which may be deleted by now or belong to another store. */
const authorsRead = new Set<string>();

/** Returns the author that metadata names, unless a node made that name up for an anonymous request. */
function authorOf({ metadata }: Fields): string | undefined {
  const author = metadata?.agent_id;
  if (typeof author !== "string") return author === undefined ? undefined : stringify(author);
  return author.startsWith("anonymous:req-") ? undefined : author;
}

function memory<T = Memory>(row: Fields): T {
  const author = authorOf(row);
  if (author) authorsRead.add(author);
  return decode({ ...row, memory: null, links: null });
}

function versioned<T = Memory>(reply: Reply): T {
  return memory({ ...reply.body, version: reply.version });
}

/** Returns the fields of a write as the node takes them: without `metadata.agent_id`, and with whole seconds. */
function writable(request: Fields): Fields {
  const { metadata, ttl_secs: ttl } = request;
  return { ...request, metadata: metadata && { ...metadata, agent_id: undefined }, ttl_secs: ttl && Math.ceil(ttl) };
}

/** Warns if a write named another agent than the author that was recorded. */
function warnIfDropped(author: string | undefined, recorded?: string): void {
  if (author === undefined || author === recorded) return;
  process.emitWarning(`"${author}" was ignored: ${AUTHOR_IS_RESERVED}`, "MnemeWarning");
}

/** The session has emitted the warning, and not every type of result has a field for it. */
function withoutWarning(reply: Reply): Reply {
  return { ...reply, body: { ...reply.body, warning: null } };
}

function pathOf(id: string, action?: string): string {
  return action ? `${V2}/${segment(id, "id")}/${action}` : `${V1}/${segment(id, "id")}`;
}

function unlessMissing(error: unknown): undefined {
  if (error instanceof NotFound) return undefined;
  throw error;
}

/** Returns whether a filter, or an operand of its logical operators, is empty. It may then match everything. */
function hasEmptyPart(filter: unknown): boolean {
  if (typeof filter !== "object" || filter === null) return false;
  const parts = Object.entries(filter);
  return parts.length === 0
    || parts.some(([name, part]) => (Array.isArray(filter) || name.startsWith("$")) && hasEmptyPart(part));
}

/** Returns a handler that adds the results of a call's earlier writes to its error. */
export function reporting(completed: unknown[], what: string): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof MnemeError)) throw error;
    const message = `${error.message} (the call stopped after ${completed.length} ${what})`;
    throw Object.assign(error, { completed, message, stack: error.stack?.replace(error.message, () => message) });
  };
}

/** Without the confirmation of a filter, a response may have the memories of another user. */
function requireFiltered(request: Fields, body: Fields): void {
  if (Object.keys(request.filter ?? {}).length > 0 && !body.filtered) {
    throw new MnemeError("the node did not confirm the filter; upgrade it");
  }
}

function extend<T>(page: Page<T>, request: Fields, { body, position }: Reply): Page<T> {
  requireFiltered(request, body);
  const current = new Map(Object.entries(body.superseded_by ?? {}));
  page.push(...body.memories.map((row: Fields) => memory<T>({ superseded_by: current.get(row.id) ?? null, ...row })));
  page.missingShards = [...new Set([...page.missingShards, ...(body.missing_shards ?? [])])];
  // A watch from the position of a complete response would not report what another one lacks.
  page.position = page.missingShards.length > 0 ? undefined : page.position ?? position;
  page.cursor = body.next ?? undefined;
  page.hint = body.hint;
  return page;
}

/** Returns how far the clock of a time zone, or of this machine, is ahead of UTC now. */
export function utcOffsetMinutes(timeZone?: string): number {
  if (timeZone === undefined) return -new Date().getTimezoneOffset();
  const name = new Date().toLocaleString("en", { timeZone, timeZoneName: "longOffset" as "long" });
  const [, sign = "+", hours = 0, minutes = 0] = /GMT([+-])(\d+):(\d+)/.exec(name) ?? [];
  return (sign === "+" ? 1 : -1) * (60 * Number(hours) + Number(minutes));
}

/** Returns the items of the next request, which are at least one. */
function firstBatch(items: Fields[]): Fields[] {
  let bytes = 0;
  return items.filter((item, index) => (bytes += Buffer.from(stringify(item)).length) <= ITEM_BYTES_MAX || index === 0);
}

function remembered(body: Fields): Remembered {
  return decode({ ...body, related: (body.related ?? []).map(memory) });
}

/** The methods of `Client` for memories. An id is whole, or a unique prefix of at least 6 characters. */
export class Memories {
  readonly #session: Session;

  /** @internal */
  constructor(session: Session) {
    this.#session = session;
  }

  /** Stores a text. It replaces no other, and the same text, tags and metadata again give the same memory. */
  async remember(content: string, options: FactOptions = {}): Promise<Remembered> {
    const request = { ...fields(options, `${REMEMBER} createdAt pin`), content: prose(content, "content") };
    warnIfDropped(await this.#otherAuthor(request, options));
    return remembered((await this.#session.write("POST", "/api/v2/remember", writable(request), options)).body);
  }

  /**
   * Remembers texts or chat messages in order. `role` and `name` become metadata, and `createdAt` or `timestamp` the
   * date. System messages, tool calls and reasoning
   * are left out, and `skipped` lists the items that have nothing else. After an error the items in its
   * `completed` remain. Repeating the call doubles none, and stores no text again that has been corrected.
   */
  async rememberMany(items: readonly ChatItem[], options: RememberOptions = {}): Promise<RememberedList> {
    const shared = writable({ ...fields(options, REMEMBER), unless_corrected: true });
    warnIfDropped(await this.#otherAuthor(options, options));
    const messages = readMessages(array(items, "items"));
    const skipped = [...messages.keys()].filter((index) => !messages[index]);
    const { signal, idempotencyKey = newKey() } = options;
    const results: Remembered[] = [];
    const report = reporting(results, `of ${messages.length - skipped.length} texts`);
    const all = messages.flatMap((message) => message ?? []).map(({ content, metadata, time }) => ({
      ...shared, ...(metadata && { metadata: { ...metadata, ...shared.metadata } }), content,
      created_at: shared.ttl_secs === undefined ? time : undefined,
    }));
    const pending: Fields[] = [];
    while (results.length + pending.length < all.length) {
      const offset = results.length + pending.length;
      const request = { items: firstBatch(all.slice(offset, offset + ITEMS_MAX)), offset };
      const sent = this.#session.write("POST", "/api/v2/remember/many", request, { signal, idempotencyKey }, "many");
      for (const result of (await sent.catch(report)).body.results) {
        if (result.pending_id) pending.push(result);
        else results.push(remembered(result));
        if (result.warning) process.emitWarning(result.warning, "MnemeWarning");
      }
    }
    if (pending.length > 0) {
      const error = approvalPending({ ...pending[0], pending_ids: pending.map((request) => request.pending_id) });
      throw Object.assign(error, { completed: results });
    }
    return Object.defineProperty(results, "skipped", { value: skipped }) as RememberedList;
  }

  /** Stores a memory, by default without an expiry. One with this title gets the given fields and keeps the others. */
  async store(title: string, content: string, options: StoreOptions = {}): Promise<Stored> {
    const given = fields(options, `tier priority confidence ifVersion ifAbsent ${TEXT}`);
    const body = { ...given, title: prose(title, "title"), content: prose(content, "content") };
    return versioned(withoutWarning(await this.#write("POST", V1, body, options)));
  }

  /** Returns the current memories that best match a query, best first: 10 by default, and at most 50. */
  async recall(query: string, options: RecallOptions = {}): Promise<Page<ScoredMemory>> {
    const { time_zone: zone, ...rest } = fields(options, RECALL, { tags: someTags });
    const request = {
      limit: 10, versions: true, context: prose(query, "query"), utc_offset_minutes: utcOffsetMinutes(zone),
      superseded: false, ...rest,
    };
    if (request.limit > RECALL_LIMIT_MAX) throw new TypeError(`limit must be at most ${RECALL_LIMIT_MAX}; use list()`);
    const page = extend(newPage<ScoredMemory>(), request, await this.#session.read("/api/v1/recall", request, options));
    if (page.missingShards.length > 0 && !options.partial) {
      process.emitWarning(`a recall lacks the shards that did not answer: ${page.missingShards}`, "MnemeWarning");
    }
    return page;
  }

  /** Returns a memory, if it exists. */
  async get(id: string, options: CallOptions = {}): Promise<FoundMemory | undefined> {
    fields(options, "signal");
    const reply = await this.#session.get(pathOf(id), { successors: true }, options).catch(unlessMissing);
    if (!reply) return undefined;
    const { successors, ...row } = reply.body;
    return versioned({ ...reply, body: { ...row, superseded_by: successors?.at(-1) ?? null } });
  }

  /** Lists memories by priority, then newest first. Without `limit` it lists all. */
  async list(options: ListOptions = {}): Promise<Page<FoundMemory>> {
    const { tag, limit = Infinity, cursor = "", ...rest } = fields(options, `${SEARCH} tag tier agentId cursor`);
    const page = newPage<FoundMemory>();
    while (page.length < limit) {
      const window = { cursor: page.cursor ?? cursor, limit: Math.min(limit - page.length, BATCH_MAX) };
      const query = { ...rest, ...window, tags: tag, versions: true, successors: true };
      extend(page, rest, await this.#session.get(V1, query, options));
      if (!page.cursor) break;
    }
    return page;
  }

  /** Returns the number of matching memories. */
  async count(options: Selection = {}): Promise<number> {
    const { tag, ...rest } = fields(options, `${SCOPE} tag`);
    let count = 0;
    for (let window: Fields = { total: true, limit: 1, cursor: "" }; ;) {
      const { body } = await this.#session.get(V1, { ...rest, ...window, tags: tag }, options);
      requireFiltered(rest, body);
      if (body.total_is_exact) return body.total;
      count += body.memories.length;
      if (!body.next) return count;
      window = { limit: BATCH_MAX, cursor: body.next };
    }
  }

  /** Changes the given fields of a memory, and returns it. */
  async update(id: string, options: UpdateOptions): Promise<Memory> {
    const names = `title content namespace tags metadata tier priority confidence expiresAt ifVersion ${WRITE}`;
    const body = fields(options, names);
    if (Object.keys(body).every((name) => name === "if_version")) throw new TypeError("give a field to change");
    return versioned(withoutWarning(await this.#write("PUT", pathOf(id), body, options)));
  }

  /** Stores and returns a memory that supersedes another, and the copies of its text from other occasions. */
  async correct(id: string, content: string, options: CorrectOptions = {}): Promise<Corrected> {
    const request = { ...fields(options, `title tags metadata ${WRITE}`), content: prose(content, "content") };
    const reply = await this.#write("POST", pathOf(id, "correct"), request, options);
    return versioned({ ...reply, body: { ...reply.body, related: reply.body.related?.map(memory) ?? null } });
  }

  /** Archives a memory with the texts that it replaced, and returns whether it existed. `revert` undoes that. */
  async forget(id: string, options: WriteOptions = {}): Promise<boolean> {
    return Boolean(await this.#act(id, "forget", fields(options, WRITE), options).catch(unlessMissing));
  }

  /**
   * Archives the matching memories in batches, and returns their ids. It needs a namespace, a filter or a tag.
   * A repeated call archives what matches then, even with the same `idempotencyKey`.
   */
  async forgetAll(options: Selection & WriteOptions): Promise<string[]> {
    const request = fields(options, `${SCOPE} tag idempotencyKey`);
    const { idempotencyKey = newKey(), ...selection } = options;
    if (request.filter ? hasEmptyPart(request.filter) : !request.namespace && !request.tag) {
      throw new TypeError("forgetAll needs a namespace, a filter or a tag, and none may be empty");
    }
    if (request.namespace?.split("/").includes("**")) {
      throw new TypeError("namespace must be a name and not a pattern; pass subtree: true");
    }
    // No write spans shards, so each has the ids of one namespace.
    const groups = new Map<string, string[]>();
    for (const { id, namespace } of await this.list(selection)) {
      if (!groups.has(namespace)) groups.set(namespace, []);
      groups.get(namespace)?.push(id);
    }
    const archived: string[] = [];
    const report = reporting(archived, "forgotten memories");
    for (const ids of groups.values()) {
      while (ids.length > 0) {
        const batch = ids.splice(0, BATCH_MAX);
        archived.push(...(await this.#archive(batch, { ...options, idempotencyKey }, batch.join()).catch(report)));
      }
    }
    return archived;
  }

  /** Deletes a memory without archiving it. Returns whether it existed. */
  async delete(id: string, options: IfVersion & WriteOptions = {}): Promise<boolean> {
    const condition = fields(options, `ifVersion ${WRITE}`);
    return Boolean(await this.#session.write("DELETE", pathOf(id), condition, options).catch(unlessMissing));
  }

  /**
   * Removes the memories, approval requests and records of a namespace and all below it from the files of every node.
   * This cannot be undone. The result and a warning name what was left. After an error, repeat the call.
   */
  erase(subtree: { namespace: string; id?: never }, options?: NamespaceErasureOptions): Promise<NamespaceErasure>;
  // Inference takes the last overload, and programs rely on its being this one.
  /** Removes a memory and its history from the files of every node. This cannot be undone. */
  erase(id: string, options?: WriteOptions): Promise<Erasure>;
  async erase(
    target: string | { namespace: string }, options: NamespaceErasureOptions = {},
  ): Promise<Erasure | NamespaceErasure> {
    if (typeof target !== "object") {
      return decode((await this.#act(target, "erase", fields(options, WRITE), options)).body);
    }
    // A memory has a namespace too.
    if (Object.keys(target ?? {}).join() !== "namespace") throw new TypeError("give an id, or only { namespace }");
    const { wait_secs: waitSecs = 2 } = fields(options, `waitSecs ${WRITE}`);
    const eraser = new Eraser(this.#session, text(target.namespace, "namespace").trim(), options);
    return eraser.run(waitSecs).catch(reporting(eraser.ids, "erased memories and requests"));
  }

  /** Returns the versions of a live, archived or deleted memory. */
  async history(id: string, options: CallOptions = {}): Promise<History> {
    const query = fields(options, "signal");
    const path = pathOf(id, "history");
    const versions: MemoryVersion[] = [];
    for (;;) {
      const { body } = await this.#session.get(path, query, options);
      versions.push(...body.versions.map(memory));
      if (body.next === null) return { id: body.id, state: body.state, versions };
      query.before = body.next;
    }
  }

  /** Gives a memory the state of an earlier version, even if it was forgotten or deleted, and returns it. */
  async revert(
    id: string, earlier: Version, options: IfVersion & WriteOptions = {},
  ): Promise<Memory & { warning?: string }> {
    const body = { ...fields(options, `ifVersion ${WRITE}`), version: version(earlier, "version") };
    return versioned(await this.#act(id, "revert", body, options));
  }

  async #archive(ids: string[], options: WriteOptions, part?: string): Promise<string[]> {
    const { body } = await this.#session.write("POST", "/api/v1/archive", { ids, reason: "forget" }, options, part);
    return body.archived;
  }

  async #act(id: string, action: string, body: Fields, options: WriteOptions): Promise<Reply> {
    return this.#session.write("POST", pathOf(id, action), body, options);
  }

  /** Sends a write whose response names the author or the writer. */
  async #write(method: string, path: string, body: Fields, options: WriteOptions): Promise<Reply> {
    const author = await this.#otherAuthor(body, options);
    const reply = await this.#session.write(method, path, writable(body), options);
    warnIfDropped(author, (reply.body.metadata ?? reply.body).agent_id);
    return reply;
  }

  /** Returns an `agent_id` that is not the caller's. One of no author is refused, as data that would be lost. */
  async #otherAuthor(body: Fields, { signal }: CallOptions): Promise<string | undefined> {
    const author = authorOf(body);
    if (author === undefined || author === await this.#session.caller({ signal })) return undefined;
    const isKnown = authorsRead.has(author)
      || (await this.list({ filter: { agent_id: author }, limit: 1, partial: true, signal })).length > 0;
    if (!isKnown) throw new TypeError(AUTHOR_IS_RESERVED);
    return author;
  }
}
