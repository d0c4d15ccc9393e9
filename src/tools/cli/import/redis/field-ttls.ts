/**
 * Reads the TTLs of hash fields. A server's version does not tell whether it has them (Valkey 9
 * reports 7.2), so HPTTL is sent to each server until it replies that it lacks the command.
 */
import { TTL_MS_MAX } from "#core/contracts/requests/transaction.ts";
import { withTtl } from "../../transfer/operations.ts";
import type { Page } from "./collection-pages.ts";
import type { RedisCommand, RedisConnection } from "./connection.ts";

const PERSISTENT = -1;
/** Matches the error of a server that does not support HPTTL. */
const NO_COMMAND = /^ERR unknown command/i;
const lacksCommand = new WeakSet<RedisConnection>();

/** Sets `expiresAtMs` in the pages of hashes. A field that is gone by now counts as expired. */
export async function readFieldTtls(
  redis: RedisConnection,
  pages: readonly { readonly key: Buffer; readonly page: Page }[],
): Promise<void> {
  const asked = lacksCommand.has(redis) ? [] : pages.filter(({ page }) => page.fields.length > 0);
  const commands = asked.map(({ key, page: { fields } }): RedisCommand => {
    return ["hpttl", key, "FIELDS", `${fields.length}`, ...fields];
  });
  const replies = await redis.pipeline(commands);
  const nowMs = performance.now();
  for (const [at, { page }] of asked.entries()) {
    const reply = replies[at];
    const error = reply instanceof Error ? reply.message : "";
    if (NO_COMMAND.test(error)) return void lacksCommand.add(redis);
    const isGone = error.startsWith("WRONGTYPE");
    const ttlsMs = isGone ? page.fields.map(() => 0) : (redis.expect(reply) as number[]);
    if (ttlsMs.every((ms) => ms === PERSISTENT)) continue;
    page.expiresAtMs = ttlsMs.map((ms) => (ms === PERSISTENT ? Infinity : nowMs + ms));
  }
}

/** The members that have not expired, with the TTLs that they have left now. */
export function liveMembers(members: Page["members"], expiresAtMs: Page["expiresAtMs"]) {
  if (expiresAtMs === undefined) return members;
  const nowMs = performance.now();
  return members.flatMap((member, at) => {
    const leftMs = Math.ceil((expiresAtMs[at] ?? 0) - nowMs);
    if (leftMs === Infinity) return member;
    return leftMs > 0 ? withTtl(member, `${Math.min(leftMs, TTL_MS_MAX)}ms`) : [];
  });
}
