import { segment } from "./arguments.js";
import { Conflict, LeaseLost, LeaseTaken } from "./errors.js";
import { newKey } from "./session.js";
import type { Call, Guard, Session } from "./session.js";
import type { Fields, LeaseOptions, Version } from "./types.js";
import { stringify } from "./values.js";
import { onAbort, sleep } from "./waiting.js";

function call(name: string, action: string, body: Fields, signal?: AbortSignal): Call {
  const target = `/api/v2/leases/${segment(name, "name")}${action}`;
  return { method: "POST", target, body: stringify(body), signal, idempotencyKey: newKey(), isUrgent: true };
}

/** A lease that this process has acquired. */
export class Lease {
  readonly name: string;
  /** The fencing token, which is greater than every token granted before it. */
  readonly token: Version;
  readonly #session: Session;
  readonly #ttlMs: number;
  readonly #interruption = new AbortController();
  readonly #ending = new AbortController();
  #renewedAt: number;
  #loss?: LeaseLost;

  /** @internal */
  constructor(session: Session, grant: Fields, sentAt: number) {
    this.name = grant.name;
    this.token = String(grant.token);
    this.#session = session;
    this.#ttlMs = 1000 * grant.ttl_secs;
    this.#renewedAt = sentAt;
  }

  /** `NAME/TOKEN`, for `ifLease` and `MNEME_LEASE`. */
  get condition(): string {
    return `${this.name}/${this.token}`;
  }

  /** Whether the lease is known to be held. Long work should stop once this is false. */
  get held(): boolean {
    return !this.#loss && !this.#ending.signal.aborted && performance.now() < this.#renewedAt + this.#ttlMs;
  }

  /** Aborts when a node reports that the lease has ended, and with the `signal` of the call. */
  get signal(): AbortSignal {
    return this.#interruption.signal;
  }

  /** @internal */
  static async acquire(session: Session, name: string, options: LeaseOptions): Promise<Lease> {
    const { ttlSecs = 15, waitSecs = 0, signal } = options;
    const sentAt = performance.now();
    const request = call(name, "", { ttl_secs: Math.ceil(ttlSecs), wait_secs: waitSecs }, signal);
    // A timer holds at most 2^31 ms. The node refuses so long a wait.
    const { body } = await session.send({ ...request, waitMs: Math.min(1000 * waitSecs, 1e9) }).catch((error) => {
      throw error instanceof Conflict ? new LeaseTaken(error.message, error.status, error.details) : error;
    });
    const lease = new Lease(session, body, sentAt);
    // After a long wait, only a renewal shows how much of the time to live is left.
    if (lease.#msToRenewal() <= 0) await lease.#renew(session.timeoutMs, signal);
    return lease;
  }

  /** @internal */
  async hold<T>(work: (lease: Lease) => T | Promise<T>, signal?: AbortSignal): Promise<T> {
    const unsubscribe = onAbort(signal, () => this.#interruption.abort(signal?.reason));
    const renewals = this.#keepRenewing();
    let hasReturned = false;
    const guard: Guard = {
      condition: this.condition,
      hasEnded: () => this.#ending.signal.aborted,
      hasSucceeded: () => hasReturned && !this.#loss,
    };
    let result: T;
    try {
      result = await this.#session.guard(guard, async () => work(this));
      hasReturned = true;
    } finally {
      unsubscribe();
      await Promise.all([this.#release(), renewals]);
    }
    if (this.#loss) throw this.#loss;
    return result;
  }

  #msToRenewal(): number {
    return this.#renewedAt + this.#ttlMs / 3 - performance.now();
  }

  async #renew(timeoutMs: number, signal?: AbortSignal): Promise<void> {
    const sentAt = performance.now();
    await this.#request("/renew", timeoutMs, signal);
    this.#renewedAt = sentAt;
  }

  async #keepRenewing(): Promise<void> {
    const { signal } = this.#ending;
    while (!this.#loss && !signal.aborted) {
      try {
        await sleep(Math.max(this.#ttlMs / 10, this.#msToRenewal()), signal);
        await this.#renew(this.#ttlMs * 2 / 3, signal);
      } catch {
        // Only a node can say that the lease has ended, because it does not age while no node runs.
      }
    }
  }

  async #release(): Promise<void> {
    const wasHeld = this.held;
    this.#ending.abort();
    await this.#request("/release", Math.min(this.#session.timeoutMs, Math.max(this.#ttlMs, 5000))).catch((error) => {
      // A lease that cannot be released expires.
      if (!wasHeld) this.#loss ??= new LeaseLost(`the lease ${this.name} was not renewed in time: ${error.message}`);
    });
  }

  async #request(action: string, timeoutMs: number, signal?: AbortSignal): Promise<void> {
    try {
      await this.#session.with({ timeoutMs }).send(call(this.name, action, { token: BigInt(this.token) }, signal));
    } catch (error) {
      if (!(error instanceof Conflict || error instanceof LeaseLost)) throw error;
      this.#loss = new LeaseLost(error.message, error.status, error.details);
      this.#interruption.abort(this.#loss);
      throw this.#loss;
    }
  }
}
