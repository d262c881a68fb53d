// Calls the public routes of the node that has served the page, with the visitor's key.

/** Browsers may refuse storage. Then values last as long as the page. */
function stored(area, name) {
  let value = '';
  try { value = window[area].getItem(`mneme.${name}`) ?? ''; } catch { /* See above. */ }
  return {
    get: () => value,
    set(next) {
      value = next;
      try { window[area].setItem(`mneme.${name}`, next); } catch { /* See above. */ }
    },
  };
}

/** The key is kept for this tab only. */
export const key = stored('sessionStorage', 'key');
export const claimedName = stored('localStorage', 'name');
export const theme = stored('localStorage', 'theme');

/** `agent` is who the page acts as. `grants` is null unless a key proves that name. */
export const caller = { agent: null, grants: null };

/** Sends `refused` when the node wants another key, and `changed` after each write, with its response as `detail`. */
export const events = new EventTarget();

export class APIError extends Error {
  /** `status` is 0 when no answer came. */
  constructor(message, status, body, version) {
    super(message);
    Object.assign(this, { status, body, version });
  }
}

const patienceMilliseconds = 30_000;

function send(method, path, { query = {}, body, headers = {}, signal, secret = key.get() }) {
  // The address is relative, so that it holds behind a proxy that adds a prefix.
  const url = new URL(`..${path}`, location.href);
  for (const [name, value] of Object.entries(query)) if (value !== undefined) url.searchParams.set(name, value);
  const fields = { 'X-Mneme-Rules': 'v2', ...headers };
  if (secret) fields['X-API-Key'] = secret;
  if (caller.agent && !caller.grants) fields['X-Agent-Id'] = caller.agent;
  if (body) fields['Content-Type'] = 'application/json';
  return fetch(url, { method, headers: fields, body: body && JSON.stringify(body), cache: 'no-store', signal });
}

async function exchange(method, path, { signal, secret = key.get(), ...options } = {}) {
  const limit = AbortSignal.timeout(patienceMilliseconds);
  let response, text;
  try {
    response = await send(method, path, { ...options, secret, signal: signal ? AbortSignal.any([signal, limit]) : limit });
    text = await response.text();
  } catch {
    throw new APIError(`The node at ${location.host} does not answer. Check that it runs, then try again.`, 0);
  }
  let json;
  try { json = JSON.parse(text); } catch { /* Some refusals are plain text, and so are those of proxies. */ }
  // A proxy that compresses responses changes "7" to W/"7" or "7-gzip", so only the number is kept.
  const version = response.headers.get('ETag')?.match(/\d+/)?.[0];
  const shard = response.headers.get('X-Mneme-Shard');
  if (response.ok && json) return { body: json, text, version, shard, isPending: response.status === 202 };
  if (response.status === 401 && secret === key.get()) events.dispatchEvent(new Event('refused'));
  const reason = json?.error ?? (text.slice(0, 300) || 'no reason was given');
  throw new APIError(`The node answers ${response.status}: ${reason}`, response.status, json, version);
}

export const get = async (path, query, signal, headers) =>
  (await exchange('GET', path, { query, signal, headers })).body;

/** A POST that changes nothing. Resolves to the parsed `body`, and to its `text`. */
export const lookUp = (path, body, signal) => exchange('POST', path, { body, signal });

/** Yields the text of a response as it arrives. `EventSource` cannot do this, because it cannot send the key's header. */
export async function* stream(path, query, signal, silenceMillisecondsMax) {
  const end = new AbortController();
  const abortAfterSilence = () => setTimeout(() => end.abort(), silenceMillisecondsMax);
  let timer = abortAfterSilence();
  try {
    const response = await send('GET', path, { query, signal: AbortSignal.any([signal, end.signal]) });
    if (!response.ok) throw new APIError(`The node answers ${response.status}.`, response.status);
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    for (let part; !(part = await reader.read()).done; yield part.value) {
      clearTimeout(timer);
      timer = abortAfterSilence();
    }
  } finally {
    clearTimeout(timer);
    end.abort();
  }
}

export const memoryPath = (id, api = 'v1') => `/api/${api}/memories/${encodeURIComponent(id)}`;

/** A memory with its `links`, the `version` that a write names to say which state it has seen, and its `shard`. */
export async function memory(id, signal, query) {
  const { body, version, shard } = await exchange('GET', memoryPath(id), { signal, query });
  return { ...body.memory, links: body.links, superseded_by: body.successors?.at(-1), version, shard };
}

/** Like `memory`, and with `superseded_by` if it was corrected. */
export const memoryWithCorrection = (id, signal) => memory(id, signal, { successors: true });

/** For what is shown beside something else: resolves to null if it is gone or the key may not see it. */
export const optional = (promise) => promise.catch((error) => {
  if (error.status === 403 || error.status === 404) return null;
  throw error;
});

/** Looking at memories is no use of them, so it counts no access and prolongs no life. */
export const recall = async (fields, signal) => (await lookUp('/api/v1/recall', {
  ...fields, explain: true, touch: false, later_facts: true, utc_offset_minutes: -new Date().getTimezoneOffset(),
}, signal)).body;

/** Asks whose key this is, without keeping it. A stale answer will do, as it has to work without a leader. */
export const whoIs = async (secret) =>
  (await exchange('GET', '/api/v2/whoami', { secret, headers: { 'X-Consistency': 'stale' } })).body;

let unsettled = {};

/** A write whose outcome stayed unknown keeps its idempotency key, so that trying it again takes effect once. */
export async function write(method, path, options = {}) {
  const { body, query, version } = options;
  const request = JSON.stringify([method, path, body, query, version]);
  if (unsettled.request !== request) {
    unsettled = { request, key: crypto.getRandomValues(new Uint32Array(4)).join('-') };
  }
  const headers = { 'Idempotency-Key': unsettled.key, ...(version && { 'If-Match': `"${version}"` }) };
  try {
    const answer = await exchange(method, path, { body, query, headers });
    unsettled = {};
    events.dispatchEvent(new CustomEvent('changed', { detail: answer.body }));
    return answer;
  } catch (error) {
    if (error.status > 0 && error.status < 500) unsettled = {};
    throw error;
  }
}
