/**
 * Followers pull the leader's log, as in Kafka. The leader holds a request until it has new
 * entries, and the follower's next request confirms them. A restarted follower begins at offset 0.
 */
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import {
  answer,
  apply,
  attempt,
  IS_LEADER,
  LEADER_URL,
  MAX_DELAY_MS,
  networkDelay,
  newEntry,
  notify,
  PORT,
  QUORUM,
  RETRY_MS,
  serve,
  TIMEOUT_MS,
  until,
} from "./plumbing.mjs";

/** The leader answers before the follower gives up, even if it has nothing new. */
const HOLD_MS = TIMEOUT_MS / 2;

/** It survives a restart, so that no follower counts twice. */
const NAME = `${hostname()}:${PORT}`;

const log = [];

/** How many entries each follower has confirmed, by name. */
const offsets = new Map();

async function write(pair) {
  const entry = newEntry(pair);
  apply(entry);
  const length = log.push(entry);
  notify();
  const acks = () => [...offsets.values()].filter((offset) => offset >= length).length;
  // A follower may still be waiting for earlier entries, which adds a second delay.
  await until(() => acks() >= QUORUM, 2 * MAX_DELAY_MS + TIMEOUT_MS);
  return answer(entry, acks());
}

async function servePull({ name, offset }) {
  offsets.set(name, offset);
  notify();
  await until(() => log.length > offset, HOLD_MS);
  const entries = log.slice(offset);
  if (entries.length > 0) await networkDelay();
  return entries;
}

async function pullForever() {
  let offset = 0;
  for (;;) {
    const entries = await attempt("POST", `${LEADER_URL}/pull`, { name: NAME, offset });
    if (entries) {
      entries.forEach(apply);
      offset += entries.length;
    } else {
      await sleep(RETRY_MS);
    }
  }
}

serve({ write, routes: { "POST /pull": servePull } });
if (!IS_LEADER) void pullForever();
