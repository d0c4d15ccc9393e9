import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { countingLogger, type Logger, silentLogger } from "#base/logging/log.ts";
import type { LogEvent } from "#base/logging/log-events.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { readConfig } from "#server/redis-server/config/read.ts";
import { parseArguments } from "#server/redis-server/config/syntax.ts";
import { translate } from "#server/redis-server/config/translate.ts";
import { serveWithFiles } from "#server/redis-server/files/serve.ts";
import { toRdb } from "../../support/data/rdb-files.ts";
import { runCommands } from "../../support/data/redis-dataset.ts";
import { freePort, HOST } from "../../support/processes/free-port.ts";

export function launch(directory: string, flags: string[] = [], env = {}) {
  const port = freePort();
  const args = ["--bind", HOST, "--port", `${port}`, "--dir", directory, ...flags];
  const translation = translate(readConfig(parseArguments(args), undefined), env);
  const [started, stops] = [Promise.withResolvers<unknown>(), Promise.withResolvers<void>()];
  const embedder = { started: started.resolve, stops: stops.promise };
  const counting = countingLogger(silentLogger, systemClock);
  const warnings: [LogEvent, string][] = [];
  const warn: Logger["warn"] = (event, fields) => {
    warnings.push([event, `${fields?.reason}`]);
    counting.warn(event, fields);
  };
  const logger = { ...counting, warn };
  const input = { ...translation, configured: translation.settings, logger, embedder };
  const ended = serveWithFiles(input, translation.files, translation);
  const stop = () => Promise.try(stops.resolve).then(() => ended);
  const ask = async (command: string) => (await runCommands(port, [command.split(" ")]))[0];
  const ready = Promise.race([started.promise, ended]);
  const events = () => logger.recent.after(0).map(({ type }) => type);
  /** The reasons of all warnings with this event, including repeated ones. */
  const warned = (event: LogEvent) =>
    warnings.flatMap(([it, reason]) => (it === event ? reason : []));
  return { port, events, warned, ask, stop, ready, ended, [Symbol.asyncDispose]: stop };
}

export async function start(directory: string, flags?: string[]) {
  const node = launch(directory, flags);
  await node.ready;
  return node;
}

export function putRdb(directory: string, keys: readonly string[]): void {
  const common = { kind: "string", db: 0, expiresAtMs: undefined, value: "1" } as const;
  writeFileSync(join(directory, "dump.rdb"), toRdb(keys.map((key) => ({ ...common, key }))));
}

/** Starts a node, and resolves to its keys, sorted and joined. */
export async function keysAtStart(directory: string, flags: string[] = []): Promise<string> {
  await using node = await start(directory, flags);
  return ((await node.ask("KEYS *")) as string[]).sort().join("");
}
