import { fields } from "./arguments.js";
import { Credentials } from "./credentials.js";
import { Endpoint, parseEndpoints } from "./endpoints.js";
import { Lease } from "./leases.js";
import { LocalNode } from "./local.js";
import { Records } from "./records.js";
import { Cluster, Session } from "./session.js";
import type {
  CallOptions, ClientOptions, ConnectOptions, LeaseOptions, LeaseStatus, OpenOptions, WatchOptions,
} from "./types.js";
import { Users } from "./users.js";
import { decode } from "./values.js";
import { Watch } from "./watch.js";

const CLIENT = "timeoutMs agentId consistency ifLease";

/** A client from `connect`, `open` or `temporary`. Create one and share it. */
export class Client extends Users {
  readonly records: Records;
  /** The addresses of the nodes. */
  readonly endpoints: readonly string[];
  readonly #session: Session;

  /** @internal */
  constructor(session: Session) {
    if (!(session instanceof Session)) throw new TypeError("create a client with connect(), open() or temporary()");
    super(session);
    this.records = new Records(session);
    this.endpoints = session.cluster.endpoints.map(({ name }) => name);
    this.#session = session;
  }

  /** Returns a client that shares these connections, with the given options changed. */
  withOptions(options: ClientOptions): Client {
    fields(options, CLIENT);
    return new Client(this.#session.with(options));
  }

  /** Returns the changes after a position, or after this call, for a `for await` loop. */
  async watch(options: WatchOptions = {}): Promise<Watch> {
    fields(options, "namespace after signal");
    const watch = new Watch(this.#session, options);
    await watch.start();
    return watch;
  }

  /**
   * Holds and renews a lease while `work` runs, guards the writes that it starts, and returns its result.
   * Rejects with `LeaseTaken` after `waitSecs`. If the lease ends early, writes and this call reject with `LeaseLost`.
   */
  async lease<T>(name: string, work: (lease: Lease) => T | Promise<T>, options: LeaseOptions = {}): Promise<T> {
    if (typeof work !== "function") throw new TypeError("work must be a function: lease(name, work, options)");
    fields(options, "ttlSecs waitSecs signal");
    return (await Lease.acquire(this.#session, name, options)).hold(work, options.signal);
  }

  /** Lists the leases that are held or awaited. */
  async leases(options: CallOptions = {}): Promise<LeaseStatus[]> {
    return (await this.#session.get("/api/v2/leases", fields(options, "signal"), options)).body.leases.map(decode);
  }

  /** Ends the calls and watches of this client and its copies, and removes a temporary store. Later calls fail. */
  async close(): Promise<void> {
    await this.#session.cluster.close();
  }
}

/**
 * Returns a client for one or more nodes of a cluster. It connects at the first call.
 * @param urls Addresses such as `host:9077` or `https://host`, as an array or with commas. Default: `MNEME_ENDPOINTS`.
 */
export function connect(
  urls: string | readonly string[] = process.env.MNEME_ENDPOINTS ?? "", options: ConnectOptions = {},
): Client {
  fields(options, `${CLIENT} key ca cert certs`);
  const endpoints = parseEndpoints(urls, options);
  const credentials = new Credentials(endpoints.map((endpoint) => endpoint.name), options.key);
  return new Client(new Session(new Cluster(endpoints, credentials), options));
}

/** Returns a client for the store in a directory, which processes may share. Its node starts whenever it is needed. */
export async function open(path: string, options: OpenOptions = {}): Promise<Client> {
  const node = new LocalNode(path, fields(options, `${CLIENT} executable`).executable);
  return started(node, options, usableCredentials(node));
}

/** Returns a client for a new store, which is removed at `close` or when this process ends. */
export async function temporary(options: OpenOptions = {}): Promise<Client> {
  return started(LocalNode.temporary(fields(options, `${CLIENT} executable`).executable), options);
}

/** Stops the node of a directory. The next call of any client starts it again. */
export async function stop(path: string, options: Pick<OpenOptions, "executable"> = {}): Promise<void> {
  await new LocalNode(path, fields(options, "executable").executable).stop();
}

function addressOf(node: LocalNode): string {
  return `unix:${node.directory}/node.sock`;
}

/** The key of the environment may be meant for another store, and most directories need none. */
function usableCredentials(node: LocalNode): Credentials | undefined {
  try {
    return new Credentials([addressOf(node)]);
  } catch {
    return undefined;
  }
}

async function started(node: LocalNode, options: ClientOptions, credentials?: Credentials): Promise<Client> {
  try {
    await node.start();
  } catch (error) {
    await node.close();
    throw error;
  }
  const endpoint = new Endpoint(addressOf(node));
  return new Client(new Session(new Cluster([endpoint], credentials, node), options));
}
