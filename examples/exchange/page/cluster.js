// Uses a cluster's HTTP API with nothing but fetch and EventSource. Any member accepts any request,
// so the remedy for a failure is to try the next member.

const ATTEMPT_MS = 3000;
const RETRY_MS = 250;
// Retries must stop well before the service forgets the idempotency key, after ten minutes.
const CALL_MS = 60_000;
const PROBE_MS = 2000;

/** @type {string[]} */
const members = await (await fetch("members.json")).json();
let current = 0;

/** @param {number} failed */
async function leave(failed) {
  if (current === failed) current = (failed + 1) % members.length;
  await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
}

/**
 * Returns null if the member is unavailable.
 * @param {number} member
 * @param {string} path
 * @param {RequestInit} request
 */
async function attempt(member, path, request = {}) {
  try {
    const signal = AbortSignal.timeout(ATTEMPT_MS);
    const response = await fetch(`${members[member]}/v1/${path}`, { ...request, signal });
    if (response.status === 503) return null;
    const cursor = response.headers.get("Tern-Cursor");
    return { ok: response.ok, text: await response.text(), cursor };
  } catch {
    return null;
  }
}

/**
 * Returns the reply. Every attempt has the same key, so the command is applied at most once.
 * @param {string} command
 */
export async function call(command) {
  const headers = { "Idempotency-Key": crypto.randomUUID() };
  const deadline = Date.now() + CALL_MS;
  for (let isFirst = true; Date.now() < deadline; isFirst = false) {
    const member = current;
    const reply = await attempt(member, "call", { method: "POST", headers, body: command });
    if (reply?.ok) return reply.text;
    // The refusal of a retry says nothing about the attempts before it.
    if (reply && isFirst) throw new Error(JSON.parse(reply.text).message);
    await leave(member);
  }
  throw new Error("The cluster did not confirm the order. Check the book before you repeat it.");
}

/**
 * Delivers the events after the cursor until the member fails.
 * @param {number} member
 * @param {string} cursor
 * @param {(data: string) => void} onEvent
 */
async function stream(member, cursor, onEvent) {
  const source = new EventSource(`${members[member]}/v1/events?after=${cursor}`);
  source.onmessage = (message) => onEvent(JSON.parse(message.data).data);
  let probes;
  await new Promise((end) => {
    source.onerror = end;
    // A member that hangs closes no connection, and would look like a quiet market.
    probes = setInterval(async () => (await attempt(member, "consumers")) ?? end(null), PROBE_MS);
  });
  clearInterval(probes);
  source.close();
}

/**
 * Reads the state, and then follows the events from the cursor that came with it, so that none is
 * missed or repeated. After a failure, it does both again at the next member.
 * @param {string} query
 * @param {object} listener
 * @param {(state: string, member: number) => void} listener.onState
 * @param {(data: string) => void} listener.onEvent
 * @param {() => void} listener.onLost
 */
export async function follow(query, { onState, onEvent, onLost }) {
  for (;;) {
    const member = current;
    const state = await attempt(member, "query", { method: "POST", body: query });
    if (state?.ok && state.cursor) {
      onState(state.text, member);
      await stream(member, state.cursor, onEvent);
    }
    onLost();
    await leave(member);
  }
}
