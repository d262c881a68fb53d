import type { Fields, Version } from "./types.js";

/** The base of every error that a node or a connection causes. A wrong argument causes a `TypeError`. */
export class MnemeError extends Error {
  name = this.constructor.name;
  /** The results of `rememberMany`, `forgetAll` or `erase` before the request that failed. Those writes remain. */
  completed: readonly unknown[] = [];
}

/** The node of a directory could not be started or stopped. */
export class StartFailed extends MnemeError {}

/** No node served the request in time. It wrote nothing. */
export class Unavailable extends MnemeError {}

/** The write may have taken effect. Repeating the call with `idempotencyKey` applies it at most once. */
export class OutcomeUnknown extends MnemeError {
  readonly idempotencyKey: string;

  constructor(idempotencyKey: string, cause: Error) {
    const advice = `repeat the call with idempotencyKey "${idempotencyKey}" to apply it at most once`;
    super(`the write may have taken effect; ${advice}. Cause: ${cause.message}`, { cause });
    this.idempotencyKey = idempotencyKey;
  }
}

/** A node refused the request. It wrote nothing, unless `details.committed`: too few federated stores confirmed it. */
export class Refused extends MnemeError {
  readonly status: number;
  /** The body of the response. */
  readonly details: Fields;

  constructor(message: string, status = 0, details: Fields = {}) {
    super(message);
    this.status = status;
    this.details = details;
  }
}

/** The request is malformed or too large. */
export class InvalidRequest extends Refused {}

/** The key is missing or invalid, or its grants or a policy forbid the request. */
export class PermissionDenied extends Refused {}

/** The memory does not exist, or the caller may not see it. */
export class NotFound extends Refused {}

/** A limit was reached, and waiting for it would have exceeded the timeout. */
export class RateLimited extends Refused {}

/** The changes after a position are no longer kept. Read again, and watch from the position of that read. */
export class PositionGone extends Refused {}

/** A policy holds the write back until it is approved. */
export class ApprovalPending extends Refused {
  readonly pendingId: string = this.details.pending_id;
}

/** A condition does not hold. */
export class Conflict extends Refused {
  /** The index of the failed step in a write of records. */
  readonly step?: number = this.details.step;
  /** The version of the record or memory, if it exists. */
  readonly currentVersion?: Version = this.details.current_version?.toString();
}

/** Another holder has the lease. */
export class LeaseTaken extends Refused {
  readonly holder?: string = this.details.holder ?? undefined;
}

/** The lease has ended. This is not a `Conflict`, because reading again and retrying cannot succeed. */
export class LeaseLost extends Refused {}
