// Options and results. Their fields are those of the HTTP API in camel case, and a field that is null there is absent.

/** A JSON object. */
export type Fields = Record<string, any>;
/** A 64-bit integer in decimal, which a `number` could round. Convert two with `BigInt` to order them. */
export type Version = string;
export type Tier = "short" | "mid" | "long";
/** The labels of a space. A single string is one label, even if it contains a slash. */
export type Labels = string | readonly string[];
export type Vector = readonly number[] | Float32Array | Float64Array;

/** Results, with what the node said about them. */
export interface Page<T> extends Array<T> {
  /** The state that was read. A watch from here misses no later change. */
  position?: string;
  /** Continues the same read if `limit` cut it short. */
  cursor?: string;
  /** Why results may be missing. */
  hint?: string;
  /** The shards of a fleet that did not answer. */
  missingShards: string[];
}

export interface ClientOptions {
  /** The time for one request, including its retries. Default: 30,000. */
  timeoutMs?: number;
  /** The name under which writes are recorded. A key determines it. */
  agentId?: string;
  consistency?: "linearizable" | "lease" | "stale";
  /** A lease, or its `condition`, that guards every write. Default: `MNEME_LEASE`. */
  ifLease?: string | { condition: string };
}

export interface ConnectOptions extends ClientOptions {
  /** An API key or a token. Default: `MNEME_API_KEY`, else the content of `MNEME_API_KEY_FILE`. */
  key?: string;
  /** The CA certificates to trust, as a file or as PEM text. */
  ca?: string;
  /** A client certificate, with its key or followed by it. Each is a file or PEM text. */
  cert?: string | readonly [string, string];
  /** A directory made by `mneme certs create`, instead of `ca` and `cert`. Default: `MNEME_CERTS`. */
  certs?: string;
}

export interface OpenOptions extends ClientOptions {
  /** Default: `MNEME_EXECUTABLE`, else `mneme` on the PATH. */
  executable?: string;
}

export interface CallOptions {
  /** Rejects the call with the signal's reason. A write may still take effect. */
  signal?: AbortSignal;
}

export interface WriteOptions extends CallOptions {
  /** Calls with the same key take effect once. By default each call has a new one. */
  idempotencyKey?: string;
}

export interface IfVersion {
  ifVersion?: Version;
}

export interface Condition extends IfVersion {
  ifAbsent?: boolean;
}

export interface Annotations {
  tags?: string | readonly string[];
  metadata?: Fields;
}

export interface RememberOptions extends WriteOptions, Annotations {
  namespace?: string;
  ttlSecs?: number;
  /** False skips the search for similar memories, so that the call does not wait for the model. */
  related?: boolean;
}

export interface FactOptions extends RememberOptions {
  /** The date of a fact of the past. Only the same date gives the same memory. It excludes `ttlSecs`. */
  createdAt?: Date | string;
  /** Whether every `context` of the namespace has the text. */
  pin?: boolean;
}

export interface Standing {
  tier?: Tier;
  priority?: number;
  confidence?: number;
}

export type StoreOptions = Omit<RememberOptions, "related"> & Standing & Condition;

export interface CorrectOptions extends WriteOptions, Annotations {
  title?: string;
}

export interface UpdateOptions extends CorrectOptions, Standing, IfVersion {
  content?: string;
  namespace?: string;
  expiresAt?: Date | string;
}

export interface Scope extends CallOptions {
  /** Default: all namespaces. */
  namespace?: string;
  subtree?: boolean;
  /** A condition on the metadata. */
  filter?: Fields;
}

export interface Selection extends Scope {
  tag?: string;
}

export interface SearchOptions extends Scope {
  since?: Date | string;
  until?: Date | string;
  limit?: number;
  /** Does without the shards of a fleet that are down. */
  partial?: boolean;
}

export interface ListOptions extends Selection, SearchOptions {
  tier?: Tier;
  agentId?: string;
  cursor?: string;
}

export interface RecallOptions extends SearchOptions {
  tags?: string | readonly string[];
  budgetTokens?: number;
  /** Whether the results count as accessed. Default: true. */
  touch?: boolean;
  /** Omits memories with a lower `relevance`. 0.33 suits the default model. */
  minScore?: number;
  /**
   * By default, a later fact that probably replaces the best match goes first. True also adds later facts that resemble
   * any match, and false keeps the order of the scores.
   */
  laterFacts?: boolean;
  /** Adds each memory's best passage, which also replaces a text that does not fit `budgetTokens`. */
  snippet?: boolean;
  /** Also returns corrected memories, after their corrections. */
  superseded?: boolean;
  /** The user's, such as `Europe/Oslo`, for words such as yesterday. Default: this machine's. */
  timeZone?: string;
}

export type UserId = string | number | bigint;

export interface ContextOptions extends Pick<RecallOptions, "filter" | "budgetTokens" | "timeZone" | "signal"> {
  namespace: string;
}

/** A write that waits for approval. */
export interface ApprovalRequest {
  id: string;
  action: "store" | "update" | "delete" | "promote";
  namespace: string;
  requestedBy: string;
  requestedAt: Date;
  /** The text that it would write. */
  content?: string;
  /** The text that it would replace or remove. */
  currentContent?: string;
}

export interface ChatMessage {
  role: string;
  name?: string;
  content?: string | readonly { type: string; text?: string }[] | null;
}

/** A text, a message of any chat SDK, or a part of a response. It is checked at run time. */
export type ChatItem = string | ChatMessage | object;

export interface RememberedList extends Array<Remembered> {
  /** The indexes of the items that have no result, such as tool calls. */
  readonly skipped: number[];
}

export interface Stored {
  id: string;
  namespace: string;
  title: string;
  version: Version;
}

export interface Memory extends Stored {
  content: string;
  tier: Tier;
  tags: string[];
  priority: number;
  confidence: number;
  source: string;
  metadata: Fields;
  createdAt: Date;
  updatedAt: Date;
  expiresAt?: Date;
}

export interface FoundMemory extends Memory {
  /** The id of the current memory, if this one has been corrected. */
  supersededBy?: string;
}

export interface Corrected extends Memory {
  /** Close copies of the old text that are still current. */
  related?: Memory[];
  warning?: string;
}

export interface ScoredMemory extends FoundMemory {
  score: number;
  /** With `minScore`: how closely the memory is related to the query, from 0 to 1. */
  relevance?: number;
  /** The id of a later fact that may have replaced this one. */
  followedBy?: string;
  /** With `snippet`: the passage that best matches the query, or all of a short text. */
  snippet?: string;
  /** Whether `content` is only the snippet, to fit `budgetTokens`. */
  contentTruncated?: boolean;
}

export interface Remembered {
  id: string;
  namespace: string;
  /** False if the store had the text already. */
  created: boolean;
  /** Similar memories. If the text replaces one, `correct` that with the same text. */
  related: Memory[];
  /** Set if the text looks like a credential. */
  warning?: string;
}

/** A memory as one write left it. */
export interface MemoryVersion extends Memory {
  at: Date;
  agentId?: string;
}

export interface History {
  id: string;
  state: "live" | "archived" | "deleted" | "moved";
  /** Newest first. */
  versions: MemoryVersion[];
}

export interface Erasure {
  /** The number of the erasure. */
  erasure: number;
  /** Whether every node has removed the data from its files. Otherwise they continue by themselves. */
  complete: boolean;
  /** The ids of memories that were made from the erased one, and remain. */
  derived?: string[];
  /** The ids of its identical copies, which are erased with it. */
  copies?: string[];
  /** The number of erased records. */
  records?: number;
  warning?: string;
}

export interface NamespaceErasureOptions extends WriteOptions {
  /** How long to wait for the nodes to rewrite their files. Default: 2. */
  waitSecs?: number;
}

export interface NamespaceErasure {
  /** The erased memories and approval requests, including those that were erased before. */
  ids: string[];
  /** The number of live records that were erased. */
  records: number;
  /** Whether every node has removed the data from its files. Otherwise they continue by themselves. */
  complete: boolean;
  /** Not erased: the memories that are now in another namespace. */
  moved: string[];
  /** Not erased: the corrections, copies and summaries in other namespaces. */
  derived: string[];
  /** Not erased: other spellings of the namespace. */
  similarNamespaces: string[];
  /** Not erased: the prefixes of records that may be about the same person. */
  similarSpaces: string[][];
  /** Set if something was left, or if there was nothing to erase. */
  warning?: string;
}

export interface StoredRecord<T = unknown> {
  space: string[];
  key: string;
  /** A JSON value or a `Uint8Array`. It is absent after a read with `values: false`, which sets `size`. */
  value: T;
  version: Version;
  createdAt: Date;
  updatedAt: Date;
  expiresAt?: Date;
  ttlSecs?: number;
  text?: string;
  score?: number;
  size?: number;
  vectors?: number[][];
}

export interface ValueOptions {
  /** What a `query` searches. */
  text?: string;
  vector?: Vector;
  vectors?: readonly Vector[];
  /** Without it, the record never expires. */
  ttlSecs?: number;
}

export interface PopOptions extends IfVersion {
  /** Takes the least key, as a queue does, instead of the greatest. */
  oldest?: boolean;
}

/** One space, or a space and all below it. */
export type Spaces = { space: Labels } | { prefix: Labels };

/** A failed condition rejects the whole write with `Conflict`, or with `orSkip` skips only its step. */
export type Step =
  | ({ op: "put"; space: Labels; key: string; value: unknown; orSkip?: boolean } & ValueOptions & Condition)
  | ({ op: "append"; space: Labels; value: unknown } & ValueOptions)
  | ({ op: "delete" | "check"; space: Labels; key: string; orSkip?: boolean } & Condition)
  | ({ op: "delete_prefix"; keyPrefix?: string } & Spaces)
  | ({ op: "pop"; space: Labels; orSkip?: boolean } & PopOptions);

export interface StepResult {
  key?: string;
  version?: Version;
  deleted?: number;
  record?: StoredRecord;
  skipped?: boolean;
}

export interface GetOptions {
  /** Restarts the time to live. */
  renew?: boolean;
  withVectors?: boolean;
}

export type Get = { space: Labels; key: string } & GetOptions;

export type Find = Spaces & GetOptions & {
  keyPrefix?: string;
  keyFrom?: string;
  keyBefore?: string;
  order?: "key" | "version";
  descending?: boolean;
  filter?: Fields;
  query?: string;
  vector?: Vector;
  /** Default: all records. */
  limit?: number;
  offset?: number;
  cursor?: string;
  values?: boolean;
};

export interface SpacesOptions extends CallOptions {
  /** Null matches any label, as it does in `suffix`. */
  prefix?: string | readonly (string | null)[];
  suffix?: string | readonly (string | null)[];
  depth?: number;
  limit?: number;
  offset?: number;
  counts?: boolean;
}

export interface Space {
  space: string[];
  count?: number;
}

export interface WatchOptions extends CallOptions {
  /** A namespace, or `NAME/**` to include those below it. Default: all. */
  namespace?: string;
  /** A position. Default: now. */
  after?: string;
}

/** One committed change. A memory's has `id`, `namespace` and `title`, and a record's has `space` and `key`. */
export interface Change {
  position: string;
  kind: string;
  version: Version;
  at?: Date;
  agentId?: string;
  id?: string;
  namespace?: string;
  previousNamespace?: string;
  title?: string;
  space?: string[];
  key?: string;
}

export interface LeaseOptions extends CallOptions {
  /** Default: 15. */
  ttlSecs?: number;
  /** How long to wait in line. Default: 0. */
  waitSecs?: number;
}

/** `holder` and `token` are absent while the lease passes to the first in line. */
export interface LeaseStatus {
  name: string;
  holder?: string;
  token?: Version;
  waiting: string[];
}
