/**
 * Reads when keys and hash fields expire, as Unix times. A server's version does not tell which
 * commands it has (Valkey 9 reports 7.2), so each server is asked whether it has them.
 */
import { duration } from "#base/text/words.ts";
import { withExpiry } from "../../transfer/expiry.ts";
import { DRIFT_MS } from "../../transfer/own-writes.ts";
import type { Page } from "./collection-pages.ts";
import type { RedisCommand, RedisConnection, RedisTarget } from "./connection.ts";

type Clocked = { readonly nowMs: number };

const [PERSISTENT, MISSING] = [-1, -2];
const NO_COMMAND = /^ERR unknown command/i;
const lacksFieldTtls = new WeakSet<RedisConnection>();
const keyCommands = new WeakMap<RedisConnection, "pexpiretime" | "pttl">();
/** What to add to the times of a server, and to those of this machine, to get the target's. */
const shifts = new WeakMap<RedisTarget, { readonly serverMs: number; readonly localMs: number }>();

/**
 * Makes the servers' keys expire at the same moment as their copies, even if one of the two clocks
 * is wrong. Otherwise the import could drop every session, or prolong it. Returns notes on clocks
 * that differ. A server that does not tell its time is taken to agree with this machine.
 */
export async function alignClocks(servers: readonly RedisConnection[], target: Clocked) {
  const notes = await Promise.all(servers.map((redis) => alignClock(redis, target)));
  return notes.filter((note) => note !== undefined);
}

async function alignClock(redis: RedisConnection, target: Clocked) {
  const beforeMs = target.nowMs;
  const [info] = await redis.pipeline([["info", "server"]]);
  const time = Number(/^server_time_usec:(\d+)/m.exec(String(info))?.[1]) / 1_000;
  const roundTripMs = target.nowMs - beforeMs;
  const shiftOf = (nowMs: number) => {
    const aheadMs = Math.round(target.nowMs - nowMs);
    return Math.abs(aheadMs) > DRIFT_MS + roundTripMs ? aheadMs : 0;
  };
  const serverMs = shiftOf(time || Date.now());
  shifts.set(redis.target, { serverMs, localMs: shiftOf(Date.now()) });
  if (serverMs === 0 || !time) return undefined;
  const difference = duration(Math.abs(serverMs));
  return `The clocks of kvnode and ${redis.name} differ by ${difference}; keys keep their TTLs.`;
}

/**
 * Returns the command that reads a key's expiry, and a parser of its reply. The parser returns null
 * if the key is gone, and undefined if it never expires. Redis 6 tells only the time that is left,
 * which is converted by this machine's clock.
 */
export async function expiryReaderOf(redis: RedisConnection) {
  const command = keyCommands.get(redis) ?? (await findKeyCommand(redis));
  keyCommands.set(redis, command);
  const { serverMs = 0, localMs = 0 } = shifts.get(redis.target) ?? {};
  const read = (reply: unknown): number | null | undefined => {
    const ms = Number(redis.expect(reply));
    if (ms < 0) return ms === MISSING ? null : undefined;
    return command === "pttl" ? Date.now() + localMs + ms : ms + serverMs;
  };
  return { command, read };
}

async function findKeyCommand(redis: RedisConnection) {
  const [reply] = await redis.pipeline([["pexpiretime", ""]]);
  // In a cluster, the reply may be MOVED, which shows that the command exists.
  return reply instanceof Error && /^(ERR|NOPERM)/.test(reply.message) ? "pttl" : "pexpiretime";
}

/** Sets `expiresAtMs` in the pages of hashes. */
export async function readFieldExpiries(
  redis: RedisConnection,
  pages: readonly { readonly key: Buffer; readonly page: Page }[],
): Promise<void> {
  const asked = lacksFieldTtls.has(redis) ? [] : pages.filter(({ page }) => page.fields.length > 0);
  const commands = asked.map(({ key, page: { fields } }): RedisCommand => {
    return ["hpexpiretime", key, "FIELDS", `${fields.length}`, ...fields];
  });
  const replies = await redis.pipeline(commands);
  const { serverMs = 0 } = shifts.get(redis.target) ?? {};
  for (const [at, { page }] of asked.entries()) {
    const reply = replies[at];
    const error = reply instanceof Error ? reply.message : "";
    if (NO_COMMAND.test(error)) return void lacksFieldTtls.add(redis);
    const isGone = error.startsWith("WRONGTYPE");
    const times = isGone ? page.fields.map(() => MISSING) : (redis.expect(reply) as number[]);
    if (times.every((ms) => ms === PERSISTENT)) continue;
    page.expiresAtMs = times.map((ms) =>
      ms === PERSISTENT ? Infinity : ms < 0 ? 0 : ms + serverMs,
    );
  }
}

/** The members of a page that Redis still had when their expiry times were read, with those. */
export function liveMembers({ members, expiresAtMs }: Page): readonly string[] {
  if (expiresAtMs === undefined) return members;
  return members.flatMap((member, at) => {
    const unixMs = expiresAtMs[at] ?? 0;
    if (unixMs === Infinity) return member;
    return unixMs > 0 ? withExpiry(member, unixMs) : [];
  });
}
