/**
 * `CLIENT LIST TOP ms [prefix [delimiter ...]]` replies with the JSON of `GET /top`. It serves
 * `kvnode top --from`, because a single `kvnode redis-server` has no HTTP port by default. It is an
 * option, and not a command, so that the table of commands stays equal to Redis's.
 */

import { fromByteString } from "#base/encoding/utf8.ts";
import { USUAL_DELIMITERS } from "#base/keyspace/delimiters.ts";
import { DELIMITERS_MAX } from "#core/contracts/requests/prefixes.ts";
import { SAMPLE_MS_MAX } from "../../../contracts/top/sample.ts";
import { syntaxError } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { bulk, fail, type Reply, ReplyError } from "../../resp/reply.ts";
import type { Client } from "../../session/client.ts";
import { mayMonitor } from "../../session/monitor.ts";
import { toInteger } from "../toolkit/arguments.ts";

export async function top([time, ...texts]: Args, client: Client): Promise<Reply> {
  const { counts, clock, service, peers } = client.server;
  checkRights(client);
  if (client.command?.typed === "EXEC")
    fail("A sample can't run in a transaction; omit the MULTI.");
  const ms = toInteger(time);
  const [prefix = "", ...given] = texts.map((bytes) => fromByteString(bytes) ?? bytes);
  if (ms < 1 || ms > SAMPLE_MS_MAX || given.length > DELIMITERS_MAX) throw syntaxError();
  const delimiters = given.length === 0 ? USUAL_DELIMITERS : given.filter((text) => text !== "");
  const stop = new AbortController();
  client.unblock = () => stop.abort();
  if (client.ended) client.unblock();
  try {
    const sample = await counts.sampler.sample(clock, {
      ms,
      prefix,
      delimiters,
      signal: stop.signal,
    });
    // The token may have been revoked during the sample.
    checkRights(client);
    return bulk(JSON.stringify({ node: service.nodeId, otherNodes: peers.count, ...sample }));
  } finally {
    client.unblock = client.unblockedBy = undefined;
  }
}

function checkRights(client: Client): void {
  if (client.server.isDisabled?.(["monitor"])) fail("MONITOR is disabled, and so is this sample.");
  if (client.admitted && mayMonitor(client)) return;
  throw new ReplyError(
    "NOPERM A sample needs the rights of MONITOR: use an admin token, or a user with the rules " +
      "~* +@read +select +monitor.",
  );
}
