/** Reports the commands that have run to `kvnode top`. Call these only while the sampler is on. */

import { clientOf } from "../../../contracts/top/sampler.ts";
import type { Args } from "../../resp/parser.ts";
import type { Client, NamedCommand } from "../../session/client.ts";
import { toKey } from "./arguments.ts";
import { keyArguments } from "./plans.ts";

export interface Ran {
  readonly command: NamedCommand;
  readonly args: Args;
  readonly replyBytes: number;
  readonly ms: number;
}

export function sample(client: Client, { command, args, replyBytes, ms }: Ran): void {
  let bytesIn = args.large?.bytes ?? 0;
  for (const { length } of args) bytesIn += length;
  const { sampler } = client.server.counts;
  const weight = sampler.weightOf(bytesIn + replyBytes, ms);
  if (weight === 0) return;
  sampler.add({
    command: command.typed,
    keys: keyArguments(command, args).map((arg) => toKey(arg, client)),
    client: rowOf(client),
    bytesIn,
    bytesOut: replyBytes,
    ms: command.kind === "node" && command.slowOnPurpose ? 0 : ms,
    weight,
  });
}

/** Samples a command whose reply is a part of another command's, such as that of EXEC. */
export function sampleInner(client: Client, command: NamedCommand, args: Args, bytes: number) {
  client.innerReplyBytes += bytes;
  sample(client, { command, args, replyBytes: bytes, ms: 0 });
}

/**
 * The connections of a host share a row if they have the same name. So do new ones without a name,
 * or a client that connects for each request would never stand out.
 */
function rowOf(client: Client): string {
  const { name } = client.labels;
  const isApart = name === "" && client.connectedAtMs < client.server.counts.sampler.sinceMs;
  const address = isApart ? client.address : client.ip;
  return clientOf({ protocol: "redis", address, name, user: client.token?.name ?? "" });
}
