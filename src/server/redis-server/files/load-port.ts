/** Prepares the port that answers until the node has loaded. */

import { statSync } from "node:fs";
import { join } from "node:path";
import type { Logger } from "#base/logging/log.ts";
import { tolerating, UNREADABLE } from "#base/tolerate.ts";
import { despiteFailingDisk } from "#core/storage/disk/disk-error.ts";
import { addCommands } from "../../redis/commands/table/table.ts";
import { atNode, inGroup } from "../../redis/commands/toolkit/shapes.ts";
import { LOADING } from "../../redis/dispatch/loading.ts";
import type { Args } from "../../redis/resp/parser.ts";
import { fail, integer, type Reply, ReplyError } from "../../redis/resp/reply.ts";
import type { Client, NodeCommand } from "../../redis/session/client.ts";
import { STARTED_AT_SECONDS } from "../../serving/gauges.ts";
import { LoadingPort, type LoadingPortOptions } from "../../serving/loading-port.ts";
import { freeSocket } from "../../serving/peer-node.ts";
import type { FileSettings } from "../file-settings.ts";
import { listedIn, manifestOf } from "./found.ts";

interface Start extends Pick<LoadingPortOptions, "settings" | "isMember"> {
  readonly files: FileSettings;
}

/** Creates the port that answers LOADING. `cleanup` must outlast the node. Throws CommandError. */
export async function prepareLoadingPort(start: Start, logger: Logger, cleanup: DisposableStack) {
  const { settings, files, isMember } = start;
  const { appendOnly } = files;
  await freeSocket(settings);
  const port = cleanup.use(new LoadingPort({ settings, logger, isMember, appendOnly }));
  if (!isMember) cleanup.defer(addCommands(COMMANDS));
  if (appendOnly) {
    // Report the load already, because computing the checksum of append-only files may take long,
    // and comes before the decision to load them.
    // That decision also reports files that can't be read.
    const totalBytes = despiteFailingDisk(() => appendOnlyBytes(files)) ?? 0;
    port.report({ loadedBytes: 0, totalBytes });
  }
  if (settings.warmUpMs) port.open();
  return port;
}

function appendOnlyBytes(files: FileSettings): number {
  const listed = listedIn(manifestOf(files));
  return sizeOf(listed?.length ? listed : [join(files.directory, files.appendFilename)]);
}

/** An estimate of disk space. A file that can't be reached counts as empty. */
export function sizeOf(paths: readonly string[]): number {
  const bytesOf = (path: string) => tolerating(UNREADABLE, () => statSync(path).size) ?? 0;
  return paths.reduce((sum, path) => sum + bytesOf(path), 0);
}

/** Stand-ins for the persistence commands during a load. commands.ts replaces them afterward. */
const COMMANDS = inGroup("server", {
  save: row(1, refuse),
  bgsave: row(-1, refuse),
  bgrewriteaof: row(1, refuse),
  lastsave: { ...row(1, () => integer(STARTED_AT_SECONDS)), fast: true },
  shutdown: row(-1, shutDown),
});

function row(arity: number, run: NodeCommand["run"]) {
  const facts = { since: "1.0.0", categories: ["admin", "dangerous"] };
  return {
    summary: "Concerns Redis's files.",
    ...facts,
    ...atNode(arity, run, { needs: "admin" }),
  };
}

function refuse(): never {
  throw new ReplyError(LOADING);
}

/** SHUTDOWN during a load. As in Redis, it saves nothing, whatever its options are. */
function shutDown([, ...options]: Args, client: Client): Reply {
  if (/^abort$/i.test(options.join(" "))) fail("No shutdown in progress.");
  if (!options.every((option) => /^((no)?save|now|force)$/i.test(option))) fail("syntax error");
  process.kill(process.pid, "SIGTERM");
  client.quits = true;
  return "";
}
