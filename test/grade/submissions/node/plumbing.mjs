/** What all solutions in this folder share: settings, the store, the network and the server. */
import { EventEmitter, once } from "node:events";
import { createServer, request } from "node:http";
import { json, text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { APIS } from "./apis.mjs";

export const { ROLE, PORT, HOST = "0.0.0.0", LEADER_URL, API = "kv" } = process.env;
export const IS_LEADER = ROLE === "leader";
export const FOLLOWERS = process.env.FOLLOWERS?.split(",") ?? [];
export const QUORUM = Number(process.env.WRITE_QUORUM ?? 3);
export const MIN_DELAY_MS = Number(process.env.MIN_DELAY ?? 0);
export const MAX_DELAY_MS = Number(process.env.MAX_DELAY ?? 1000);
export const TIMEOUT_MS = 5000;
export const RETRY_MS = 500;

export const api = APIS[API];
export const store = new Map();

/** It starts at the time of day, so that the writes of a restarted leader are still newer. */
let version = Date.now() * 1000;

export function newEntry({ key, value }) {
  return { key, value, version: ++version };
}

/** Entries may arrive in any order, and more than once. */
export function apply(entry) {
  if (entry.version > (store.get(entry.key)?.version ?? 0)) store.set(entry.key, entry);
}

export function lookUp(key) {
  return api.read(store.get(key));
}

/** The reply to a write that this many followers have confirmed. */
export function answer(entry, acks) {
  return acks >= QUORUM ? api.written(entry, acks) : api.missed(acks);
}

const changes = new EventEmitter().setMaxListeners(0);

/** Makes each waiting `until` test its condition again. */
export function notify() {
  changes.emit("change");
}

/** Resolves to true as soon as the condition holds, or to false at the timeout. */
export async function until(condition, timeoutMs = MAX_DELAY_MS + TIMEOUT_MS) {
  const signal = AbortSignal.timeout(timeoutMs);
  while (!condition()) {
    if (signal.aborted) return false;
    await once(changes, "change", { signal }).catch(() => {});
  }
  return true;
}

export function networkDelay() {
  return sleep(MIN_DELAY_MS + Math.random() * (MAX_DELAY_MS - MIN_DELAY_MS));
}

/** Resolves to the status and body of the reply. A timeout of 0 waits forever. */
export function send(method, url, body, timeoutMs = TIMEOUT_MS) {
  return new Promise((resolve, reject) => {
    const sent = request(url, { method, timeout: timeoutMs }, (reply) => {
      json(reply).then((parsed) => resolve([reply.statusCode, parsed]), reject);
    });
    if (timeoutMs > 0) sent.on("timeout", () => sent.destroy(new Error("timeout")));
    sent.on("error", reject).end(JSON.stringify(body));
  });
}

/** Resolves to the body of a successful reply, and otherwise to undefined. */
export async function attempt(method, url, body) {
  const [status, reply] = await send(method, url, body).catch(() => []);
  return status === 200 ? reply : undefined;
}

/** Sends a message to a follower once, after its own random delay. */
export async function post(follower, path, message) {
  await networkDelay();
  return attempt("POST", follower + path, message);
}

/** Repeats a message until the follower confirms it. */
export async function deliver(follower, path, message) {
  while (!(await post(follower, path, message))) await sleep(RETRY_MS);
  return true;
}

/** Counts the sends that succeed, until there is a quorum, all have ended, or the time is up. */
export async function countAcks(sends) {
  let acks = 0;
  let pending = sends.length;
  for (const sending of sends) {
    void sending.then((reply) => {
      if (reply) acks++;
      pending--;
      notify();
    });
  }
  await until(() => acks >= QUORUM || pending === 0);
  return acks;
}

/** Copies the leader's store. A follower needs that after a restart, because it has no disk. */
export async function catchUp() {
  for (;;) {
    const entries = await attempt("GET", `${LEADER_URL}/dump`);
    if (entries) return entries.forEach(apply);
    await sleep(RETRY_MS);
  }
}

export function refuse() {
  return [api.refusal, { error: "only the leader accepts writes" }];
}

/**
 * Starts the node. `write`, `read` and `writeAtFollower` serve clients, and return a status and a
 * body. `routes` serve the other nodes, and return at most a body.
 */
export function serve({ write, read = lookUp, writeAtFollower = refuse, routes }) {
  async function handle(incoming) {
    const { method, url } = incoming;
    const { pathname, searchParams: query } = new URL(url, "http://node");
    const route = `${method} ${pathname}`;
    const body = JSON.parse((await text(incoming)) || "{}");
    if (route === "GET /health") return [200, { role: ROLE }];
    if (route === "GET /dump") return [200, [...store.values()]];
    if (routes[route]) return [200, (await routes[route](body)) ?? { ack: true }];
    const key = api.keyToRead({ route, query });
    if (key) return read(key);
    const pair = api.pairToWrite({ route, query, body });
    if (!pair) return [404, { error: "no such route" }];
    const isComplete = pair.key && pair.value !== undefined;
    if (!isComplete) return [400, { error: "key and value are required" }];
    return IS_LEADER ? write(pair) : writeAtFollower(pair, { method, url, body });
  }

  async function respond(incoming, reply) {
    const [status, body] = await handle(incoming).catch(({ message }) => [500, { error: message }]);
    reply.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
  }

  const server = createServer({ keepAliveTimeout: 600_000 }, (incoming, reply) => {
    void respond(incoming, reply);
  });
  server.listen(Number(PORT), HOST);
}
