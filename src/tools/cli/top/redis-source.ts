/** Samples one node through its Redis port. */

import { CommandError, EXIT } from "#base/process/exit-code.ts";
import type { Sample } from "#server/contracts/top/sample.ts";
import {
  DisconnectedError,
  RedisConnection,
  type RedisTarget,
} from "../import/redis/connection.ts";
import { showAddress } from "../import/redis/url.ts";
import { DeniedError } from "../nodes/errors.ts";
import { type Found, NoSamplesError, type Question } from "./sources.ts";

export async function findAtRedisPort(target: RedisTarget): Promise<Found> {
  const { node, otherNodes } = await sampleAt(target, { ms: 1 });
  const sample = (question: Question) => sampleAt(target, question);
  const found = { sources: [{ node, address: showAddress(target), sample }], urls: [] };
  const warning = "Only one node is counted. To count all, pass its HTTP port as --node instead.";
  return otherNodes > 0 ? { ...found, warning } : found;
}

/** Each sample has a new connection, so a restart of the node needs no further care. */
async function sampleAt(target: RedisTarget, { ms, prefix = "", delimiter = [] }: Question) {
  const redis = await RedisConnection.open({ ...target, timeoutMs: ms + target.timeoutMs });
  const [reply] = await redis
    .pipeline([["client", "list", "top", String(ms), prefix, ...delimiter]])
    .catch((error: unknown) => {
      if (!(error instanceof DisconnectedError) || error.exitCode === EXIT.unreachable) throw error;
      throw new CommandError(`The connection to ${redis.name} was lost.`, EXIT.unreachable);
    })
    .finally(() => redis.close());
  if (!(reply instanceof Error))
    return JSON.parse(String(reply)) as Sample & { otherNodes: number };
  if (/^ERR (syntax|unknown|wrong number)/i.test(reply.message)) {
    throw new NoSamplesError(`${redis.name} is no kvnode, or runs a release without kvnode top.`);
  }
  if (reply.message.startsWith("NOPERM")) {
    throw new DeniedError(
      `${redis.name} needs an admin token, or a user with the rules ~* +@read +select +monitor ` +
        "+client|list.",
    );
  }
  return redis.expect(reply) as never;
}
