import { resolve } from "node:path";
import { PermissionDenied } from "./errors.js";
import { readUtf8 } from "./files.js";

/** An API key or a token. It is private, so printing a client does not show it. */
export class Credentials {
  #key: string;
  readonly #file?: string;

  constructor(key = process.env.MNEME_API_KEY?.trim() || undefined) {
    const file = process.env.MNEME_API_KEY_FILE;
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
