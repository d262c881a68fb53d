// Sends a request to a cluster: headers, failover and retries.
import { AsyncLocalStorage } from "node:async_hooks";
import { createHash, randomBytes } from "node:crypto";
import type { Credentials } from "./credentials.js";
import type { Endpoint } from "./endpoints.js";
import { LeaseLost, MnemeError, OutcomeUnknown, PermissionDenied, Refused, Unavailable } from "./errors.js";
import type { LocalNode } from "./local.js";
import { broken, interpret, isFromNode } from "./responses.js";
import type { Failure, Reply } from "./responses.js";
import type { CallOptions, ClientOptions, Fields, WriteOptions } from "./types.js";
import { stringify } from "./values.js";
import { abortable, atMost, onAbort, Semaphore, sleep } from "./waiting.js";

// An attempt with less time than this would only make the outcome of a write unknown.
const ATTEMPT_MS_MIN = 50;
const PAUSE_MS_MAX = 400;

/** A call of `lease`. The tasks that it starts inherit it, and may outlive it. */
export interface Guard {
  condition: string;
  hasEnded(): boolean;
  /** Whether it has ended without an error. */
  hasSucceeded(): boolean;
}

/** The leases of the enclosing calls of `lease`, innermost first. */
const heldLeases = new AsyncLocalStorage<{ cluster: Cluster; guard: Guard }[]>();

/** The endpoints that have responded to any client. A runtime shares its connections among them. */
const reached = new Set<string>();

export function newKey(): string {
  return randomBytes(16).toString("hex");
}

/** The state that a client shares with its copies. */
export class Cluster {
  readonly endpoints: Endpoint[];
  readonly credentials?: Credentials;
  readonly local?: LocalNode;
  readonly connections = new Semaphore(64);
  readonly closing = new AbortController();
  /** The index of the endpoint at which the next call starts. */
  preferred = 0;
  hasResponded = false;

  constructor(endpoints: Endpoint[], credentials?: Credentials, local?: LocalNode) {
    this.endpoints = endpoints;
    this.credentials = credentials;
    this.local = local;
  }

  sharesNodes(other: Cluster): boolean {
    return this.endpoints.some(({ name }) => other.endpoints.some((endpoint) => endpoint.name === name));
  }

  async close(): Promise<void> {
    this.closing.abort(new MnemeError("the client is closed"));
    for (const endpoint of this.endpoints) endpoint.close();
    await this.local?.close();
  }
}

/** A request. One with an `idempotencyKey` is a write. */
export interface Call extends WriteOptions {
  method: string;
  target: string;
  body?: string;
  headers?: Record<string, string>;
  /** The shard of a fleet that the request is for. */
  shard?: string;
  /** Distinguishes the writes of one method call, whose keys derive from `idempotencyKey`. */
  part?: string;
  /** How long the node may take on purpose, in addition to the timeout. */
  waitMs?: number;
  /** Whether the call must neither wait behind other calls nor hold them up. */
  isUrgent?: boolean;
  isStream?: boolean;
  /** Whether a failed attempt may have reached the log. */
  isInDoubt?: boolean;
}

export function withQuery(path: string, query: Fields): string {
  const pairs = Object.entries(query).filter(([, value]) => value !== undefined).map(([name, value]) =>
    `${name}=${encodeURIComponent(typeof value === "string" ? value : stringify(value))}`);
  return pairs.length > 0 ? `${path}?${pairs.join("&")}` : path;
}

/** A cluster, with the options of one client. */
export class Session {
  readonly cluster: Cluster;
  readonly timeoutMs: number;
  readonly #agentId?: string;
  readonly #consistency?: string;
  readonly #ifLease?: string;

  constructor(cluster: Cluster, { timeoutMs, agentId, consistency, ifLease }: ClientOptions, parent?: Session) {
    this.cluster = cluster;
    this.timeoutMs = timeoutMs ?? parent?.timeoutMs ?? 30_000;
    this.#agentId = agentId ?? (parent && parent.#agentId);
    this.#consistency = consistency ?? (parent && parent.#consistency);
    const condition = typeof ifLease === "object" ? ifLease.condition : ifLease;
    this.#ifLease = condition ?? (parent ? parent.#ifLease : process.env.MNEME_LEASE);
  }

  with(options: ClientOptions): Session {
    return new Session(this.cluster, options, this);
  }

  /** Runs `work`, and guards its writes to these nodes with a lease, which replaces those of calls that have ended. */
  guard<T>(guard: Guard, work: () => T): T {
    const outer = (heldLeases.getStore() ?? [])
      .filter((held) => !held.guard.hasEnded() || !held.cluster.sharesNodes(this.cluster));
    return heldLeases.run([{ cluster: this.cluster, guard }, ...outer], work);
  }

  get(path: string, query: Fields, { signal }: CallOptions): Promise<Reply> {
    return this.send({ method: "GET", target: withQuery(path, query), signal });
  }

  read(target: string, body: Fields, { signal }: CallOptions): Promise<Reply> {
    return this.send({ method: "POST", target, body: stringify(body), signal });
  }

  /** Sends a write with all its leases. The fields `if_version` and `if_absent` become headers. */
  async write(
    method: string, target: string, fields: Fields, options: WriteOptions & Pick<Call, "shard">, part?: string,
  ): Promise<Reply> {
    const { if_version: version, if_absent: ifAbsent, ...content } = fields;
    const headers: Record<string, string> = {};
    if (version !== undefined) headers["If-Match"] = `"${version}"`;
    if (ifAbsent) headers["If-None-Match"] = "*";
    const { signal, idempotencyKey = newKey() } = options;
    const body = method === "DELETE" ? undefined : stringify(content);
    const call = { method, target, body, headers, signal, idempotencyKey, part, shard: options.shard };
    for (;;) {
      const leases = this.#leases();
      call.headers["If-Lease"] = leases;
      try {
        return await this.send(call);
      } catch (error) {
        // An outer call of `lease` may have succeeded while the write was on its way.
        if (!(error instanceof LeaseLost) || leases === this.#leases()) throw error;
      }
    }
  }

  /** Returns `If-Lease`: the innermost call's lease, those of outer ones until they succeed, and `ifLease`. */
  #leases(): string {
    const leases = (heldLeases.getStore() ?? [])
      .filter(({ cluster }) => cluster.sharesNodes(this.cluster))
      .filter(({ guard }, index) => index === 0 || !guard.hasSucceeded())
      .map(({ guard }) => guard.condition);
    if (this.#ifLease) leases.push(...this.#ifLease.split(", "));
    return [...new Set(leases)].map((lease) => lease.replace(/[^/%]+/g, encodeURIComponent)).join(", ");
  }

  /** Returns the name under which writes are recorded, if there is one. */
  async caller(options: CallOptions): Promise<string | null> {
    return this.#agentId ?? (await this.get("/api/v2/whoami", {}, options)).body.agent_id;
  }

  /** Tries the nodes in rounds until one carries out or refuses the call. The timeout starts at the call's turn. */
  async send(call: Call): Promise<Reply> {
    const rounds = () => this.#rounds(call, performance.now() + this.timeoutMs + (call.waitMs ?? 0));
    try {
      return await (call.isUrgent ? rounds() : abortable(this.cluster.connections.run(rounds), call.signal));
    } catch (error) {
      call.signal?.throwIfAborted();
      // 401 and 429 arise before a node looks up the key, so they say nothing about an earlier attempt.
      const isFinal = error instanceof Refused && error.status !== 401 && error.status !== 429;
      const key = call.idempotencyKey;
      if (!isFinal && key && call.isInDoubt) throw new OutcomeUnknown(key, error as Error);
      // Calls must not share an error, because a batch adds its results to it.
      const { reason } = this.cluster.closing.signal;
      throw error === reason ? new MnemeError(reason.message) : error;
    }
  }

  async #rounds(call: Call, deadline: number): Promise<Reply> {
    const { cluster, timeoutMs } = this;
    const { endpoints, preferred: first } = cluster;
    const { signal, waitMs = 0 } = call;
    const remaining = () => deadline - performance.now();
    const hasTime = () => remaining() > Math.min(ATTEMPT_MS_MIN, timeoutMs / 2);
    const failures = new Map<string, Failure>();
    // A silent node gets only a share of the time. The share doubles, so that a slow request can still finish.
    let share = endpoints.length === 1 ? timeoutMs : timeoutMs / (2 * endpoints.length);
    for (let pause = 25; hasTime(); pause = Math.min(2 * pause, PAUSE_MS_MAX), share *= 2) {
      for (let offset = 0; offset < endpoints.length && hasTime(); offset++) {
        const index = (first + offset) % endpoints.length;
        const outcome = await this.#attempt(call, endpoints[index], Math.min(share + waitMs, remaining()), deadline);
        cluster.preferred = "body" in outcome ? index : (index + 1) % endpoints.length;
        if ("body" in outcome) return outcome;
        failures.set(endpoints[index].name, outcome);
        call.isInDoubt ||= outcome.mayHaveWritten;
        cluster.closing.signal.throwIfAborted();
        if (outcome.retryAfterMs) await sleep(outcome.retryAfterMs, signal);
      }
      if ([...failures.values()].every((failure) => failure.isLasting)) {
        if (cluster.local) await atMost(remaining(), cluster.local.start(), signal);
        else if (!cluster.hasResponded && !(call.idempotencyKey && call.isInDoubt)) break;
      }
      await sleep(Math.min(pause, remaining()), signal);
    }
    const reasons = [...failures].map(([name, failure]) => `${name}: ${failure.reason}`);
    throw new Unavailable(`no node served the request (${reasons.join("; ")})`);
  }

  async #attempt(call: Call, endpoint: Endpoint, limitMs: number, deadline: number): Promise<Reply | Failure> {
    const { credentials, closing } = this.cluster;
    const signals = [call.signal, closing.signal];
    for (const signal of signals) signal?.throwIfAborted();
    const attempt = new AbortController();
    const close = () => attempt.abort();
    const request = { method: call.method, headers: this.#headers(call), body: call.body, signal: attempt.signal };
    const timer = setTimeout(close, limitMs);
    const subscriptions = signals.map((signal) => onAbort(signal, close));
    try {
      const response = await endpoint.send(call.target, request, Boolean(call.waitMs));
      reached.add(endpoint.name);
      this.cluster.hasResponded ||= isFromNode(response);
      if (call.isStream && response.status === 200 && isFromNode(response)) {
        return { body: {}, stream: { read: response.read, close } };
      }
      let content = "";
      for (let part = await response.read(); part !== undefined; part = await response.read()) content += part;
      attempt.signal.throwIfAborted();
      if (response.status === 401 && credentials?.withheld) throw new PermissionDenied(credentials.withheld, 401);
      if (response.status === 401 && credentials?.authorization) {
        credentials.reload();
        if (credentials.authorization !== request.headers.Authorization) return { reason: "the key was replaced" };
      }
      return interpret(response, content, deadline - performance.now(), Boolean(call.idempotencyKey && call.isInDoubt));
    } catch (error) {
      if (error instanceof MnemeError) throw error;
      if (!attempt.signal.aborted) return broken(error as Error, reached.has(endpoint.name));
      return { reason: `no response within ${Math.round(limitMs)} ms`, mayHaveWritten: true };
    } finally {
      clearTimeout(timer);
      for (const unsubscribe of subscriptions) unsubscribe();
    }
  }

  #headers({ headers, body, idempotencyKey: key, part, shard }: Call): Record<string, string> {
    const all = {
      ...headers,
      "Authorization": this.cluster.credentials?.authorization,
      "Content-Type": body && "application/json",
      "Idempotency-Key": part ? createHash("sha256").update(`${key} ${part}`).digest("hex") : key,
      "X-Agent-Id": this.#agentId,
      "X-Consistency": key ? undefined : this.#consistency,
      "X-Mneme-Rules": "v2",
      "X-Mneme-Shard": shard,
    };
    return Object.fromEntries(Object.entries(all).flatMap(([name, value]) => (value ? [[name, value]] : [])));
  }
}
