/**
 * Reads when keys and hash fields expire, as Unix times. A server's version does not tell which
 * commands it has (Valkey 9 reports 7.2), so each server is asked whether it has them.
 */
import { withExpiry } from "../../transfer/expiry.ts";
import type { Page } from "./collection-pages.ts";
import type { RedisCommand, RedisConnection } from "./connection.ts";

const [PERSISTENT, MISSING] = [-1, -2];
const NO_COMMAND = /^ERR unknown command/i;
const lacksFieldTtls = new WeakSet<RedisConnection>();
const keyCommands = new WeakMap<RedisConnection, "pexpiretime" | "pttl">();

/**
 * Returns the command that reads a key's expiry, and a parser of its reply. The parser returns null
 * if the key is gone, and undefined if it never expires. Redis 6 tells only the time that is left,
 * which is converted by this machine's clock.
 */
export async function expiryReaderOf(redis: RedisConnection) {
  const command = keyCommands.get(redis) ?? (await findKeyCommand(redis));
  keyCommands.set(redis, command);
  const read = (reply: unknown): number | null | undefined => {
    const ms = Number(redis.expect(reply));
    if (ms < 0) return ms === MISSING ? null : undefined;
    return command === "pttl" ? Date.now() + ms : ms;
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
  for (const [at, { page }] of asked.entries()) {
    const reply = replies[at];
    const error = reply instanceof Error ? reply.message : "";
    if (NO_COMMAND.test(error)) return void lacksFieldTtls.add(redis);
    const isGone = error.startsWith("WRONGTYPE");
    const times = isGone ? page.fields.map(() => MISSING) : (redis.expect(reply) as number[]);
    if (times.every((ms) => ms === PERSISTENT)) continue;
    page.expiresAtMs = times.map((ms) => (ms === PERSISTENT ? Infinity : Math.max(0, ms)));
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
