/** What `list`, `usage` and `delete --prefix` share. */
import { Option } from "commander";
import type { Usage } from "../api/answers.ts";
import type { CommandError } from "../base/exit-code.ts";
import { isFromOlderNode, pathWith } from "../client/prefixes.ts";
import type { UsageOptions } from "../client/types.ts";
import { errorOfReply, olderNode } from "./at-leader.ts";
import { type NodeClient, type Reply, requestKeys } from "./node-client.ts";

/** `--delimiter /`, which may be repeated. */
export function delimiterOption(meaning: string): Option {
  return new Option("--delimiter <text>", `${meaning}; may be repeated`).argParser(
    (text, earlier: readonly string[] = []) => [...earlier, text],
  );
}

/** Converts the refusal of a request to this path to an error. */
export function errorOfPrefixReply(path: string, reply: Reply): CommandError {
  return isFromOlderNode(path, reply.body) ? olderNode() : errorOfReply(reply);
}

export async function readUsage(client: NodeClient, options: UsageOptions): Promise<Usage> {
  const { prefix, delimiter, limit } = options;
  const reply = await requestKeys(client, {
    path: pathWith("/usage", { prefix, delimiter, limit }),
  });
  if (!reply.ok) throw errorOfReply(reply);
  return reply.body as unknown as Usage;
}
