// The parts of Node that the package uses, so that it compiles with nothing but `tsc`. This file is not published.

declare const process: {
  env: Record<string, string | undefined>;
  pid: number;
  versions: Record<string, string>;
  emitWarning(message: string, type: string): void;
};
declare const Buffer: {
  from(data: string | Uint8Array, encoding?: "base64"): Uint8Array & { toString(encoding: "base64"): string };
};
declare module "node:async_hooks" {
  class AsyncLocalStorage<T> {
    getStore(): T | undefined;
    run<R>(store: T, work: () => R): R;
  }
}
declare module "node:child_process" {
  type Done = (error: (Error & { code?: string | number }) | null, stdout: string, stderr: string) => void;
  function execFile(file: string, words: string[], done: Done): void;
}
declare module "node:crypto" {
  function createHash(name: string): { update(text: string): { digest(encoding: "hex"): string } };
  function randomUUID(): string;
  function randomBytes(count: number): { toString(encoding: "hex"): string };
}
declare module "node:fs" {
  function closeSync(descriptor: number): void;
  function existsSync(path: string): boolean;
  function mkdtempSync(prefix: string): string;
  function openSync(path: string, flags: string): number;
  function readFileSync(path: string): Uint8Array;
  function realpathSync(path: string): string;
  function rmSync(path: string, options: { recursive: boolean; force: boolean }): void;
  function writeFileSync(path: string, text: string): void;
}
declare module "node:http" {
  class Agent {
    constructor(options: object);
    destroy(): void;
  }
  interface IncomingMessage extends AsyncIterable<Uint8Array> {
    statusCode?: number;
    headers: Record<string, string | string[] | undefined>;
    on(event: "end", listener: () => void): this;
  }
  interface ClientRequest {
    writableFinished?: boolean;
    on(event: "error", listener: (error: Error) => void): this;
    end(body?: string): void;
    destroy(): void;
  }
  function request(url: string, options: object, respond: (response: IncomingMessage) => void): ClientRequest;
}
declare module "node:https" {
  export { Agent, request } from "node:http";
}
declare module "node:os" {
  function homedir(): string;
  function tmpdir(): string;
}
declare module "node:path" {
  function basename(path: string): string;
  function dirname(path: string): string;
  function resolve(...paths: string[]): string;
}
declare module "node:tls" {
  type Certificates = { ca?: string; cert?: string; key?: string };
  function createSecureContext(options: Certificates): unknown;
}
