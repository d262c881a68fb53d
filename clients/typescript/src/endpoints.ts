// The addresses of nodes, and one HTTP exchange with a node.
import { closeSync, existsSync, openSync } from "node:fs";
import * as http from "node:http";
import * as https from "node:https";
import { basename, dirname } from "node:path";
import { createSecureContext } from "node:tls";
import type { Certificates } from "node:tls";
import { text } from "./arguments.js";
import { readUtf8 } from "./files.js";
import type { ConnectOptions } from "./types.js";
import { abortable, onAbort } from "./waiting.js";

const FORMS = "use HOST:PORT, http://HOST:PORT, https://HOST:PORT or unix:/PATH, or open() for a directory";
// `fetch` refuses to connect to these: https://fetch.spec.whatwg.org/#port-blocking
const BLOCKED_PORTS = new Set([
  1, 7, 9, 11, 13, 15, 17, 19, 20, 21, 22, 23, 25, 37, 42, 43, 53, 69, 77, 79, 87, 95, 101, 102, 103, 104, 109, 110,
  111, 113, 115, 117, 119, 123, 135, 137, 139, 143, 161, 179, 389, 427, 465, 512, 513, 514, 515, 526, 530, 531, 532,
  540, 548, 554, 556, 563, 587, 601, 636, 989, 990, 993, 995, 1719, 1720, 1723, 2049, 3659, 4045, 4190, 5060, 5061,
  6000, 6566, 6665, 6666, 6667, 6668, 6669, 6679, 6697, 10080,
]);
// Clients share these, so that short-lived ones leave no connections behind. The application's agents may be limited.
const POOLING = { keepAlive: true, timeout: 5000 };
const SHARED_AGENTS = { http: new http.Agent(POOLING), https: new https.Agent(POOLING) };

export interface HttpRequest {
  method: string;
  headers: Record<string, string>;
  body?: string;
  signal: AbortSignal;
}

export interface HttpResponse {
  status: number;
  header(name: string): string | undefined;
  /** Returns the next part of the body, or undefined at its end. */
  read(): Promise<string | undefined>;
}

/** One node. `name` is its URL, or `unix:` and the path of its socket. */
export class Endpoint {
  readonly name: string;
  readonly #socket?: string;
  readonly #agent?: http.Agent;
  readonly #prefersFetch = prefersFetch();

  constructor(name: string, certificates?: Certificates) {
    this.name = name;
    if (name.startsWith("unix:")) {
      this.#socket = name.slice("unix:".length);
      this.#agent = new http.Agent({ keepAlive: true });
    } else if (certificates && name.startsWith("https:")) {
      this.#agent = new https.Agent({ keepAlive: true, ...certificates });
    } else if (BLOCKED_PORTS.has(Number(new URL(name).port))) {
      this.#agent = new (name.startsWith("https:") ? https : http).Agent({ keepAlive: true });
    }
  }

  /** Never uses `fetch` for what it cannot do: sockets, certificates, blocked ports and waits over five minutes. */
  async send(target: string, request: HttpRequest, waitsLong: boolean): Promise<HttpResponse> {
    // A runtime that ignored `socketPath` would send the request to this host, which cannot exist.
    const url = (this.#socket ? "http://socket.invalid" : this.name) + target;
    const decoder = new TextDecoder();
    const decoded = (part?: { value?: Uint8Array }) => part?.value && decoder.decode(part.value, { stream: true });
    if (this.#prefersFetch && !this.#agent && !waitsLong) {
      const { status, headers, body } = await fetch(url, { ...request, redirect: "manual", cache: "no-store" });
      const reader = body?.getReader();
      // `fetch` follows the signal through a weak reference, which may be collected while the body is read.
      request.signal.addEventListener("abort", () => reader?.cancel().catch(() => {}));
      const read = async () => decoded(await reader?.read());
      return { status, header: (name) => headers.get(name) ?? undefined, read };
    }
    const { method, signal } = request;
    const headers = { ...request.headers, "Cache-Control": "no-cache", "User-Agent": "mnemedb" };
    const scheme = url.startsWith("https:") ? "https" : "http";
    const agent = this.#agent ?? (this.#prefersFetch ? undefined : SHARED_AGENTS[scheme]);
    const send = (options: object) => new Promise<http.IncomingMessage>((resolve, reject) => {
      const sent = { http, https }[scheme].request(url, { method, headers, agent, ...options }, (response) => {
        // A server that refuses a large body may neither read the rest nor close the connection.
        response.on("end", () => sent.writableFinished === false && sent.destroy());
        resolve(response);
      });
      sent.on("error", reject);
      // With the option `signal`, an abort just after the response has arrived raises an error that nothing handles.
      onAbort(signal, () => sent.destroy());
      sent.end(request.body);
    });
    const sendTo = (socketPath: string) => send({ socketPath, headers: { ...headers, Host: "localhost" } });
    const response = await abortable(this.#socket ? withShortPath(this.#socket, sendTo) : send({}), signal);
    const parts = response[Symbol.asyncIterator]();
    const read = async () => decoded(await abortable(parts.next(), signal));
    return { status: response.statusCode ?? 0, header: (name) => response.headers[name]?.toString(), read };
  }

  close(): void {
    this.#agent?.destroy();
  }
}

/** Node's `fetch` takes far more CPU time than `node:http`, but only it can be set up to use a proxy. */
function prefersFetch(): boolean {
  if ("bun" in process.versions || "deno" in process.versions) return true;
  return Object.entries(process.env).some(([name, value]) => value && /^https?_proxy$/i.test(name));
}

/** A socket address holds about 100 bytes, so a longer path is reached through a descriptor of its directory. */
async function withShortPath<T>(path: string, use: (path: string) => Promise<T>): Promise<T> {
  if (Buffer.from(path).length < 100) return use(path);
  const directory = openSync(dirname(path), "r");
  try {
    return await use(`/proc/self/fd/${directory}/${basename(path)}`);
  } finally {
    closeSync(directory);
  }
}

/** Parses a list of addresses, or one string with commas between them. */
export function parseEndpoints(urls: unknown, options: ConnectOptions): Endpoint[] {
  const list = typeof urls === "string" && !urls.startsWith("unix:") ? urls.split(",").filter(Boolean) : [urls].flat();
  if (list.length === 0) throw new TypeError(`no address of a node was given; ${FORMS}`);
  const tls = readCertificates(options);
  return list.map((url) => new Endpoint(normalized(text(url, "an address").trim(), tls ? "https" : "http"), tls));
}

function normalized(address: string, scheme: string): string {
  if (address.startsWith("unix:/")) return address;
  // The errors do not quote the address, because it may contain a key. A key alone would pass for a host name.
  if (/mneme_[0-9a-f]{64}|eyJ[\w.-]{32,}/.test(address)) throw new TypeError("pass a key as the option key");
  const match = /^(https?:\/\/)?(\w[\w.-]*|\[[\da-f:.]+\])(:\d+)?(\/[^@?#\s]*)?$/i.exec(address);
  const [, given, host = "", port, path = ""] = match ?? [];
  try {
    return new URL(given ? address : `${scheme}://${host}${port ?? ":9077"}${path}`).href.replace(/\/+$/, "");
  } catch {
    throw new TypeError(`the address of a node is invalid; ${FORMS}`);
  }
}

function readCertificates({ ca, cert, certs = process.env.MNEME_CERTS }: ConnectOptions): Certificates | undefined {
  if (certs?.includes("-----BEGIN ")) throw new TypeError("certs must be a directory; ca and cert take PEM text");
  if (certs) {
    ca ??= `${certs}/ca.crt`;
    if (existsSync(`${certs}/tls.crt`)) cert ??= [`${certs}/tls.crt`, `${certs}/tls.key`];
  }
  if (!ca && !cert) return undefined;
  const [chain, key] = [cert].flat();
  const certificates = { ca: readPem(ca, "ca"), cert: readPem(chain, "cert"), key: readPem(key ?? chain, "cert") };
  // This only checks them. Bun ignores a context, so the agent gets the texts.
  createSecureContext(certificates);
  return certificates;
}

function readPem(source: string | undefined, option: string): string | undefined {
  if (!source || source.includes("-----BEGIN ")) return source;
  try {
    return readUtf8(source);
  } catch (error) {
    // A system error has the path, which may be a private key in another encoding.
    const { code } = error as { code?: string };
    if (!code) throw error;
    throw Object.assign(new Error(`cannot read the file of the option ${option} or certs: ${code}`), { code });
  }
}
