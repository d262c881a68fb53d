// Decides whether an attempt has succeeded, was refused, or may be repeated.
import type { HttpResponse } from "./endpoints.js";
import * as errors from "./errors.js";
import type { Fields } from "./types.js";
import { parse } from "./values.js";

export interface Reply {
  body: Fields;
  position?: string;
  version?: string;
  shard?: string;
  stream?: { read: HttpResponse["read"]; close(): void };
}

/** An attempt after which another may succeed. */
export interface Failure {
  reason: string;
  mayHaveWritten?: boolean;
  /** Whether it looks like a wrong address or setting, as opposed to a busy or recovering node. */
  isLasting?: boolean;
  retryAfterMs?: number;
}

// Every response of the API has this `Vary`, except the two that the node's HTTP layer sends by itself.
const VARY = "origin, access-control-request-method, access-control-request-headers";
const EARLY_REFUSAL = /^(the request is not valid HTTP\/1.1, or its head|{"error":"too many large requests)/;
// The statuses for a body, a URL and headers that are too large.
const TOO_LARGE = [413, 414, 431];
const TLS_FAILURE = /CERT|UNKNOWN_CA|WRONG_VERSION|UNABLE_TO_VERIFY/;
// Bun has its own codes, and the errors of Deno's `fetch` have only a message.
const BUN_NOT_CONNECTED = ["ConnectionRefused", "ECONNREFUSED", "FailedToOpenSocket"];
const DENO_NOT_CONNECTED = /: client error \(Connect\): (.*)/;
const REFUSALS: Record<number, typeof errors.Refused> = {
  400: errors.InvalidRequest, 401: errors.PermissionDenied, 403: errors.PermissionDenied, 404: errors.NotFound,
  409: errors.Conflict, 410: errors.PositionGone, 413: errors.InvalidRequest, 422: errors.InvalidRequest,
  429: errors.RateLimited,
};

export function isFromNode({ header }: HttpResponse): boolean {
  return Boolean(header("x-mneme-applied-index") || header("vary")?.includes(VARY));
}

/**
 * Throws if the request is refused for good.
 * @param isInDoubt Whether an earlier attempt may have written.
 */
export function interpret(
  response: HttpResponse, content: string, remainingMs: number, isInDoubt: boolean,
): Reply | Failure {
  const { status, header } = response;
  if (!isFromNode(response) && !EARLY_REFUSAL.test(content)) return foreign(status, content, isInDoubt);
  let body: Fields;
  try {
    body = parse(content);
  } catch {
    if (status < 300) return { reason: "the response is not JSON", mayHaveWritten: true };
    body = { error: content.trim() || `status ${status}; check the URL` };
    if (status === 404) throw new errors.Refused(body.error, status);
  }
  // A proxy that compresses responses changes "7" to W/"7" or "7-gzip".
  const version = header("etag")?.match(/\d+/)?.[0];
  if (status === 202 && body.pending_id) throw approvalPending(body);
  if (status < 300 && body.warning) process.emitWarning(body.warning, "MnemeWarning");
  if (status < 300) return { body, version, position: header("x-mneme-position"), shard: header("x-mneme-shard") };
  const reason = body.error ?? `the node responded with status ${status}`;
  if (status === 503 && !body.committed) return { reason, mayHaveWritten: body.outcome === "unknown" };
  const retryAfterMs = 1000 * Number(header("retry-after"));
  if (status === 429 && retryAfterMs + 1000 < remainingMs) return { reason, retryAfterMs };
  if (status === 409 && "lease" in body) throw new errors.LeaseLost(reason, status, body);
  if (status === 409 && version) body.current_version = version;
  throw new (REFUSALS[status] ?? errors.Refused)(reason, status, body);
}

function foreign(status: number, content: string, isInDoubt: boolean): Failure {
  if (content.startsWith("a plain HTTP request came to a port for TLS")) {
    return { reason: "the node requires TLS; use https:// and the option ca or certs", isLasting: true };
  }
  if (TOO_LARGE.includes(status)) {
    const message = `the request is too large for a proxy (status ${status}); raise its limit, or send less`;
    // The refusal says nothing about an earlier attempt, so the session must report that as unknown.
    throw isInDoubt ? new errors.Unavailable(message) : new errors.InvalidRequest(message, status);
  }
  // A proxy that timed out may have forwarded the request. One that redirected or rejected it has not.
  const mayHaveWritten = status < 300 || status === 408 || status >= 499;
  const reason = `status ${status} from a proxy or another server that is not Mneme`;
  return { reason, mayHaveWritten, isLasting: !mayHaveWritten && status !== 429 };
}

/**
 * Classifies an error of `fetch` or `node:http`. In case of doubt, the request counts as sent.
 * @param wasReached Whether the request may have used a connection that was already open.
 */
export function broken(error: Fields, wasReached: boolean): Failure {
  const cause = error.cause ?? error;
  const { code, syscall, message } = cause.errors?.[0] ?? cause;
  const detail = DENO_NOT_CONNECTED.exec(message)?.[1];
  if (TLS_FAILURE.test(code) || detail?.includes("certificate")) {
    const advice = "check the scheme and the options ca, cert and certs";
    return { reason: `TLS failed (${code ?? detail}); ${advice}`, isLasting: true };
  }
  if (["connect", "getaddrinfo", "open"].includes(syscall) || BUN_NOT_CONNECTED.includes(code) || detail) {
    // Bun and Deno may repeat a request whose reused connection breaks, and report only the second attempt.
    const mayHaveWritten = wasReached && ("bun" in process.versions || "deno" in process.versions);
    return { reason: `cannot connect: ${detail ?? message}`, isLasting: true, mayHaveWritten };
  }
  return { reason: `the connection broke: ${message}`, mayHaveWritten: code !== "UND_ERR_CONNECT_TIMEOUT" };
}

export function approvalPending(body: Fields): errors.ApprovalPending {
  const advice = `run \`mneme pending approve ${body.pending_id}\``;
  return new errors.ApprovalPending(`the write waits for approval; ${advice}`, 202, body);
}
