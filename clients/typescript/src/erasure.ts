// Erases a subtree of namespaces, with the same requests as `mneme erase --namespace`.
import { MnemeError, NotFound, PermissionDenied } from "./errors.js";
import { newKey, withQuery } from "./session.js";
import type { Session } from "./session.js";
import type { Fields, NamespaceErasure, WriteOptions } from "./types.js";
import { sleep } from "./waiting.js";

const POLL_MS = 50;

/** The name of a shard. Outside a fleet it is undefined. */
type Shard = string | undefined;

/** The state of one call. */
export class Eraser {
  /** The ids that have been erased so far. */
  readonly ids: string[] = [];
  readonly #session: Session;
  readonly #namespace: string;
  readonly #options: WriteOptions;
  readonly #isUser: boolean;
  /** The prefixes of records as JSON. */
  readonly #erased = new Set<string>();
  readonly #denied = new Set<string>();
  readonly #lists: Fields[] = [];
  readonly #reports: { shard: Shard; report: Fields }[] = [];

  constructor(session: Session, namespace: string, options: WriteOptions, isUser = false) {
    const { signal, idempotencyKey = newKey() } = options;
    this.#isUser = isUser;
    // A stale list of ids would lack the newest memories.
    this.#session = session.with({ consistency: "linearizable" });
    this.#namespace = namespace;
    this.#options = { signal, idempotencyKey };
  }

  /** Also visits the shards that no longer own any of the subtree, because their audit logs name its memories. */
  async run(waitSecs: number): Promise<NamespaceErasure> {
    const shards = async (): Promise<Fields[]> => (await this.#get(undefined, "/api/v2/shards?all=true")).shards;
    const before = await shards();
    for (const shard of before.length > 0 ? before.map(({ name }) => name) : [undefined]) await this.#eraseOn(shard);
    if (JSON.stringify(before) !== JSON.stringify(await shards())) {
      throw new MnemeError("a subtree moved to another shard during the erasure; repeat the call");
    }
    return this.#result(await this.#wait(waitSecs));
  }

  async #get(shard: Shard, target: string): Promise<Fields> {
    return (await this.#session.send({ method: "GET", target, shard, signal: this.#options.signal })).body;
  }

  async #start(shard: Shard, path: string, body: Fields): Promise<void> {
    const part = JSON.stringify([shard, path, body]);
    const reply = await this.#session.write("POST", path, { ...body, wait_ms: 0 }, { ...this.#options, shard }, part);
    this.#reports.push({ shard: reply.shard ?? shard, report: reply.body });
  }

  /** Each erasure but the last announces another, so that the shard's nodes rewrite their files once. */
  async #eraseOn(shard: Shard): Promise<void> {
    const list = await this.#get(shard, withQuery("/api/v2/erasable", { namespace: this.#namespace }));
    this.#lists.push(list);
    const stated: string[][] = this.#isUser ? list.user_spaces : [];
    // The namespace as it was given comes last, because a key may lack the right to the others.
    const prefixes = [...stated, ...(await this.#recordPrefixes(shard, list.label_shards ?? [])).reverse()];
    for (const [index, id] of list.ids.entries()) {
      const more = index + 1 < list.ids.length || prefixes.length > 0;
      await this.#start(undefined, `/api/v2/memories/${encodeURIComponent(id)}/erase`, { more }).catch((error) => {
        // An earlier text in the archive has its own id, but is erased with its memory.
        if (!(error instanceof NotFound)) throw error;
      });
      this.ids.push(id);
    }
    for (const [index, prefix] of prefixes.entries()) {
      try {
        await this.#start(shard, "/api/v2/erase", { prefix, labels: true, more: index + 1 < prefixes.length });
        this.#erased.add(JSON.stringify(prefix));
      } catch (error) {
        const isOwn = prefix.length > 1 && prefix.join("/") === this.#namespace;
        if (!(error instanceof PermissionDenied) || error.status !== 403 || isOwn) throw error;
        if (stated.includes(prefix)) this.#denied.add(JSON.stringify(prefix));
      }
    }
  }

  /** Returns the spellings of the namespace as a space of records, of which a shard owns or has owned a part. */
  async #recordPrefixes(shard: Shard, labelShards: Shard[]): Promise<string[][]> {
    const prefixes: string[][] = [];
    for (const name of new Set([this.#namespace, this.#namespace.normalize("NFC"), this.#namespace.normalize("NFD")])) {
      const labels = name.split("/").filter(Boolean);
      if (labelShards.length === 0 || labelShards.includes(shard)) prefixes.push(labels);
      if (labels.length < 2) continue;
      // A program may have given the whole path as one label, whose namespace has backslashes.
      const { body } = await this.#session.read("/api/v2/owners", { namespaces: [labels.join("\\")] }, this.#options);
      if (body.owners?.[0] === shard) prefixes.push([name]);
    }
    return prefixes;
  }

  /** Returns whether all erasures have completed in time. */
  async #wait(seconds: number): Promise<boolean> {
    const deadline = performance.now() + 1000 * seconds;
    for (const { shard, report } of [...this.#reports].reverse()) {
      while (!report.complete) {
        Object.assign(report, await this.#get(shard, `/api/v2/erasures/${report.erasure}`));
        if (report.complete) break;
        if (performance.now() >= deadline) return false;
        await sleep(POLL_MS, this.#options.signal);
      }
    }
    return true;
  }

  /** Returns the result, and warns of what was left. */
  #result(complete: boolean): NamespaceErasure {
    const union = (key: string): string[] => [...new Set(this.#lists.flatMap((list) => list[key] ?? []))].sort();
    const ids = new Set(union("ids"));
    const similar: string[][] = this.#lists.flatMap((list) => list.similar_spaces);
    const spaces = new Set([...similar.map((space) => JSON.stringify(space)), ...this.#denied]);
    const result: NamespaceErasure = {
      ids: [...ids],
      records: this.#reports.reduce((sum, { report }) => sum + (report.records ?? 0), 0),
      complete,
      moved: union("moved"),
      derived: union("derived").filter((id) => !ids.has(id)),
      similarNamespaces: union("similar_namespaces"),
      similarSpaces: [...spaces].filter((space) => !this.#erased.has(space)).map((space) => JSON.parse(space)),
    };
    const warnings = [...new Set(this.#warnings(result))];
    for (const warning of warnings) process.emitWarning(warning, "MnemeWarning");
    // The session has emitted those of the lists.
    const warning = [...warnings, ...union("warning")].join("\n");
    return warning ? { ...result, warning } : result;
  }

  *#warnings(result: NamespaceErasure): Iterable<string> {
    const similar = "under a similar name. If that is the same person, call";
    for (const id of result.moved) yield `not erased: ${id}, which was moved out of ${this.#namespace}`;
    for (const id of result.derived) yield `not erased: ${id}, which was derived from an erased memory`;
    for (const name of result.similarNamespaces) {
      yield `not erased: a namespace ${similar} erase({ namespace: ${JSON.stringify(name)} })`;
    }
    for (const space of this.#denied) yield `not erased: the user's records in ${space}, where this key lacks admin`;
    for (const space of result.similarSpaces.filter((each) => !this.#denied.has(JSON.stringify(each)))) {
      yield `not erased: records ${similar} records.erase({ prefix: ${JSON.stringify(space)}, labels: true })`;
    }
    if (result.ids.length + result.records + result.moved.length === 0) {
      yield `nothing to erase: ${this.#namespace} had no memory and no live record; check its spelling`;
    }
    for (const node of this.#reports.flatMap(({ report }) => report.nodes)) {
      for (const path of node.set_aside ?? []) {
        yield `not erased: ${path} on node ${node.id}, which \`mneme recover\` set aside; delete it yourself`;
      }
    }
  }
}
