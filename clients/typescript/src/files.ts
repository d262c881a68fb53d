// Reads key files and certificates.
import { readFileSync } from "node:fs";

/** Returns the text of a file, without a byte-order mark. Only a system error has a `code`. */
export function readUtf8(path: string): string {
  const bytes = readFileSync(path);
  const problem = `${path} is not UTF-8: save it as UTF-8`;
  // UTF-16 without a mark can be valid UTF-8, but has null bytes.
  if (bytes.includes(0)) throw new Error(problem);
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    throw new Error(problem);
  }
}
