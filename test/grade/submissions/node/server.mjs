/** The usual solution of the assignment. API picks its routes, and VARIANT its behavior. */
import { setTimeout as sleep } from "node:timers/promises";
import {
  api,
  apply,
  catchUp,
  FOLLOWERS,
  IS_LEADER,
  LEADER_URL,
  MAX_DELAY_MS,
  networkDelay,
  newEntry,
  QUORUM,
  RETRY_MS,
  refuse,
  send,
  serve,
  store,
  TIMEOUT_MS,
} from "./plumbing.mjs";

const { VARIANT } = process.env;
const NEEDED_ACKS = VARIANT === "needs-one-more" ? Math.min(QUORUM + 1, FOLLOWERS.length) : QUORUM;
const COUNTS_DEAD = VARIANT === "counts-dead-followers" || VARIANT === "counts-slow-failures";
const SEND_TIMEOUT_MS = COUNTS_DEAD ? 0 : TIMEOUT_MS;
const COUNTS_FAILURES = VARIANT === "counts-failures" || COUNTS_DEAD;
const CATCHES_UP = VARIANT !== "no-catch-up" && VARIANT !== "pending-send";

/** How long a write waits for its quorum, including the delay. Most variants set no limit. */
const WRITE_TIMEOUT_MS = { "short-timeout": 0.6 * MAX_DELAY_MS, "fixed-timeout": 150 }[VARIANT];

/** A send that has not begun by then is given up. Only a stall makes one that late. */
const SEND_DEADLINE_MS = VARIANT === "send-deadline" ? 5 * MAX_DELAY_MS : Infinity;
const LOOKUP_MS = 10_000;

let lock = Promise.resolve();
let lookup;

/** Imitates the lookup of a dead container's name, which first waits for the one in progress. */
async function failToLookUp() {
  await lookup;
  lookup ??= sleep(LOOKUP_MS).then(() => {
    lookup = undefined;
  });
  await lookup;
}

/**
 * A connection to a stopped container is not refused: it stays pending, and succeeds if the
 * container returns in time. This imitates that for a stopped process.
 */
async function sendWhenConnected(url, entry) {
  const deadlineMs = Date.now() + TIMEOUT_MS;
  for (;;) {
    try {
      return await send("POST", url, entry);
    } catch (error) {
      if (error.code !== "ECONNREFUSED" || Date.now() + RETRY_MS > deadlineMs) throw error;
      await sleep(RETRY_MS);
    }
  }
}

async function confirms(follower, entry) {
  const url = `${follower}/replicate`;
  try {
    const [status] = await (VARIANT === "pending-send"
      ? sendWhenConnected(url, entry)
      : send("POST", url, entry, SEND_TIMEOUT_MS));
    return status === 200;
  } catch {
    if (VARIANT === "counts-slow-failures") await failToLookUp();
    return COUNTS_FAILURES;
  }
}

/** Resolves to the number of confirmations, as soon as there are enough or all sends have ended. */
function replicate(entry) {
  if (VARIANT === "returns-at-quorum-1" && QUORUM === 1) return 1;
  return new Promise((resolve) => {
    let acks = VARIANT === "counts-leader" ? 1 : 0;
    let results = 0;
    const deadlineMs = Date.now() + SEND_DEADLINE_MS;
    const sends = FOLLOWERS.map(async (follower) => {
      if (VARIANT !== "delays-on-followers") await networkDelay();
      if (VARIANT === "abandons-sends" && acks >= QUORUM) return;
      if (Date.now() < deadlineMs && (await confirms(follower, entry))) acks++;
      results++;
      if (VARIANT === "takes-first-results" && results === QUORUM) resolve(acks);
      if (acks >= NEEDED_ACKS && VARIANT !== "waits-for-all") resolve(acks);
    });
    void Promise.all(sends).then(() => resolve(acks));
    if (WRITE_TIMEOUT_MS !== undefined) setTimeout(() => resolve(acks), WRITE_TIMEOUT_MS);
  });
}

async function write(pair) {
  const entry = newEntry(pair);
  apply(entry);
  const acks = await replicate(entry);
  const isMet = acks >= NEEDED_ACKS;
  if (VARIANT === "answers-500") throw new TypeError("acks.filter is not a function");
  if (VARIANT === "ignores-quorum") return [200, { status: "success", acks, quorum_met: isMet }];
  return isMet ? api.written(entry, acks) : api.missed(acks);
}

function writeInTurn(pair) {
  lock = lock.then(() => write(pair));
  return lock;
}

function writeAtFollower(pair, { method, url, body }) {
  if (VARIANT === "forwards") return send(method, LEADER_URL + url, body);
  if (VARIANT !== "followers-accept") return refuse();
  apply(newEntry(pair));
  return api.written(pair, 0);
}

async function receive(entry) {
  if (VARIANT === "delays-on-followers") await networkDelay();
  if (VARIANT === "arrival-order") store.set(entry.key, entry);
  else apply(entry);
}

serve({
  write: VARIANT === "global-lock" ? writeInTurn : write,
  writeAtFollower,
  routes: { "POST /replicate": receive },
});
if (!IS_LEADER && CATCHES_UP) void catchUp();
