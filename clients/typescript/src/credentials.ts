import { resolve } from "node:path";
import { PermissionDenied } from "./errors.js";
import { readUtf8 } from "./files.js";

/** An API key or a token. It is private, so printing a client does not show it. */
export class Credentials {
  #key: string;
  readonly #file?: string;
  /** Why the key of the environment is not sent. */
  readonly withheld?: string;

  /** A key that `mneme` took from a saved connection goes only to the endpoints of that connection. */
  constructor(endpoints: readonly string[], given?: string) {
    const file = process.env.MNEME_API_KEY_FILE;
    let key = given ?? (process.env.MNEME_API_KEY?.trim() || undefined);
    const saved = given === undefined && key ? savedEndpoints(key) : undefined;
    if (saved && !endpoints.every((endpoint) => isAmong(endpoint, saved.split(",")))) {
      const reason = `the key in MNEME_API_KEY was saved for ${saved}, and was not sent; pass one as the option key`;
      if (!file) this.withheld = reason;
      key = undefined;
    }
    this.#key = key?.trim() ?? "";
    if (/[^ -~]/.test(this.#key)) throw new TypeError("key must be one line of ASCII characters");
    if (key === undefined && file) this.#file = resolve(file);
    this.reload();
  }

  get authorization(): string {
    return this.#key && `Bearer ${this.#key}`;
  }

  /** Reads the key's file again, if it has one. */
  reload(): void {
    if (!this.#file) return;
    try {
      const key = readUtf8(this.#file).trim();
      if (!/^[ -~]+$/.test(key)) throw new Error("it must hold one line of ASCII characters");
      this.#key = key;
    } catch (error) {
      // A system error's message has the path, which may be a key that was put into the wrong variable.
      const { code, message } = error as Error & { code?: string };
      throw new PermissionDenied(`cannot use MNEME_API_KEY_FILE: ${code ?? message}`, 401);
    }
  }
}

/** `MNEME_SAVED_FOR` has the 32-bit FNV-1a of a saved key, a space and its endpoints. */
function savedEndpoints(key: string): string | undefined {
  const checksum = [...key].reduce((sum, letter) => Math.imul(sum ^ letter.charCodeAt(0), 0x01000193), 0x811c9dc5);
  const prefix = `${checksum >>> 0} `;
  const scope = process.env.MNEME_SAVED_FOR;
  return scope?.startsWith(prefix) ? scope.slice(prefix.length) : undefined;
}

/** A key that was saved for TLS is never sent without it. */
function isAmong(endpoint: string, saved: string[]): boolean {
  const usable = saved.filter((each) => endpoint.startsWith("https:") || !each.startsWith("https:"));
  return usable.map(address).includes(address(endpoint));
}

/** Removes the differences of spelling. */
function address(endpoint: string): string {
  if (endpoint.startsWith("unix:")) return endpoint;
  const url = new URL(endpoint.includes("://") ? endpoint : `http://${endpoint}`);
  const host = url.hostname === "localhost" ? "127.0.0.1" : url.hostname;
  return `${host}:${url.port || (url.protocol === "https:" ? 443 : 80)}${url.pathname.replace(/\/+$/, "")}`;
}
