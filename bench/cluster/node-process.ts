/** Starts kvnode processes and finds free ports for them. */
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { SETTINGS, settingNames } from "#server/config/table.ts";
import { STOP_WITH_STDIN } from "#tools/cli/parent.ts";
import { RUNTIME_ENVIRONMENT } from "#tools/lab/cluster/runtime-environment.ts";
import { BenchError } from "../runner/bench-error.ts";
import type { Processes } from "./processes.ts";

const ROOT = resolve(import.meta.dir, "../..");
const EXECUTABLE = join(ROOT, "dist/kvnode");
export const HOST = "127.0.0.1";
/**
 * Ports above 32767 are left to outgoing connections, such as the load generator's. TEST_PORTS
 * selects another range, as it does for the tests, several of which run a benchmark.
 */
const PORT_RANGE = process.env.TEST_PORTS ?? "15000-32000";
const [PORT_LOWEST = 0, PORT_HIGHEST = 0] = PORT_RANGE.split("-").map(Number);

/** Uses KVNODE_BINARY if it is set, then the built executable, then the sources. */
export function nodeCommand(): { words: readonly string[]; name: string } {
  const named = process.env.KVNODE_BINARY;
  if (named) return { words: [resolve(named), "serve"], name: named };
  if (existsSync(EXECUTABLE)) return { words: [EXECUTABLE, "serve"], name: "dist/kvnode" };
  const source = join(ROOT, "src/main.ts");
  return { words: [process.execPath, source, "serve"], name: "bun src/main.ts (not compiled)" };
}

/** Starts a node with only these settings. */
export function startNode(
  processes: Processes,
  name: string,
  settings: Readonly<Record<string, string>>,
  executable?: string,
): void {
  const environment: Record<string, string | undefined> = { ...process.env };
  // A setting in the caller's shell must not change what is measured.
  for (const setting of settingNames()) {
    for (const each of [setting, ...SETTINGS[setting].aliases]) delete environment[each];
  }
  const own = { HOST, NODE_ID: name, LOG_LEVEL: "warn", LOG_FORMAT: "json" };
  const words = executable === undefined ? nodeCommand().words : [resolve(executable), "serve"];
  // The node stops when its standard input closes, even if this process is killed.
  const all = {
    ...RUNTIME_ENVIRONMENT,
    ...environment,
    ...own,
    ...settings,
    [STOP_WITH_STDIN]: "1",
  };
  processes.start(name, words, all);
}

/** Ports that were handed out but may not be in use yet. */
const given = new Set<number>();

/** Returns consecutive free ports, and never the same port twice. */
export function freePorts(count: number): number[] {
  for (let attempt = 0; attempt < 200; attempt++) {
    const first = PORT_LOWEST + Math.floor(Math.random() * (PORT_HIGHEST - PORT_LOWEST - count));
    const ports = Array.from({ length: count }, (_, index) => first + index);
    if (ports.every((port) => !given.has(port) && isFree(port))) {
      for (const port of ports) given.add(port);
      return ports;
    }
  }
  throw new BenchError(
    `Cannot find ${count} free ports between ${PORT_LOWEST} and ${PORT_HIGHEST}.`,
  );
}

function isFree(port: number): boolean {
  try {
    Bun.listen({ hostname: HOST, port, socket: { data() {} } }).stop(true);
    return true;
  } catch {
    return false;
  }
}
