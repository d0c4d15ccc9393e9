/** Whether the ports of a local cluster are free, and which processes hold them where not. */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { CommandError, EXIT } from "../../base/exit-code.ts";
import { count } from "../../cli/output.ts";
import type { NodePlan } from "./node-plan.ts";

export interface PortHolder {
  readonly pid: number;
  /** Its arguments as one line. */
  readonly command: string;
}

/** In `/proc/net/tcp`. */
const LISTENS = "0A";

/** Throws CommandError where somebody listens on a port of these nodes already. */
export function refuseTakenPorts(
  nodes: readonly Pick<NodePlan, "port" | "redisPort">[],
  host: string,
): void {
  const ports = nodes.map(({ port }) => port);
  const redisPorts = nodes.flatMap(({ redisPort }) => redisPort ?? []);
  const twice = redisPorts.find((port) => ports.includes(port));
  if (twice !== undefined) {
    throw new CommandError(
      `Port ${twice} would serve both HTTP and Redis: set --port and --redis-port further apart.`,
      EXIT.usage,
    );
  }
  refuseTaken(ports, host, "--port");
  refuseTaken(redisPorts, host, "--redis-port");
}

function refuseTaken(wanted: readonly number[], host: string, flag: string): void {
  const taken = findTakenPorts(host, wanted);
  const [first] = taken;
  if (first === undefined) return;
  if (first.reason !== "EADDRINUSE") {
    throw new CommandError(`Can't listen on ${host}:${first.port} (${first.reason}).`, EXIT.usage);
  }
  const ports = taken.map(({ port }) => port);
  const [holder, ...others] = holdersOf(ports);
  const who = holder === undefined ? "Something" : showHolder(holder);
  const alone = others.length === 0;
  const listen = alone ? "listens" : `and ${count(others.length, "other")} listen`;
  throw new CommandError(
    `${who} ${listen} on port ${ports.join(", ")} already: stop ${alone ? "it" : "them"}, ` +
      `or take other ports with ${flag} ${(wanted[0] ?? 0) + 1000}.`,
    EXIT.usage,
  );
}

/** The ports on which this host can't listen, each with the reason. */
export function findTakenPorts(
  host: string,
  ports: readonly number[],
): readonly { readonly port: number; readonly reason: string }[] {
  return ports.flatMap((port) => {
    const reason = whyTaken(host, port);
    return reason === undefined ? [] : [{ port, reason }];
  });
}

function whyTaken(host: string, port: number): string | undefined {
  try {
    Bun.listen({ hostname: host, port, socket: { data() {} } }).stop(true);
    return undefined;
  } catch (error) {
    const { code } = error as { code?: unknown };
    return typeof code === "string" ? code : "EADDRINUSE";
  }
}

/**
 * The processes that hold these ports, each once; without those of other users, and none where the
 * system does not tell.
 */
export function holdersOf(ports: readonly number[]): readonly PortHolder[] {
  const holders = new Map<number, PortHolder>();
  for (const port of ports) {
    const holder = process.platform === "linux" ? holderInProc(port) : holderByLsof(port);
    if (holder !== undefined) holders.set(holder.pid, holder);
  }
  return [...holders.values()];
}

/** `process 123 (kvnode serve)`. */
export function showHolder({ pid, command }: PortHolder): string {
  return `process ${pid} (${command})`;
}

function holderInProc(port: number): PortHolder | undefined {
  const sockets = new Set(
    ["/proc/net/tcp", "/proc/net/tcp6"].flatMap((table) => listeningSockets(table, port)),
  );
  if (sockets.size === 0) return undefined;
  const pids = entriesOf("/proc").filter((name) => /^\d+$/.test(name));
  const pid = pids.find((one) =>
    entriesOf(`/proc/${one}/fd`).some((fd) => sockets.has(linkOf(`/proc/${one}/fd/${fd}`))),
  );
  if (pid === undefined) return undefined;
  return { pid: Number(pid), command: showCommand(textOf(`/proc/${pid}/cmdline`)) };
}

/** As the links in a process's `fd` name them. */
function listeningSockets(table: string, port: number): string[] {
  const hex = port.toString(16).toUpperCase().padStart(4, "0");
  return textOf(table)
    .split("\n")
    .map((line) => line.trim().split(/\s+/))
    .filter(([, local, , state]) => state === LISTENS && local?.endsWith(`:${hex}`))
    .map((columns) => `socket:[${columns[9]}]`);
}

function holderByLsof(port: number): PortHolder | undefined {
  try {
    const run = (...command: string[]) => Bun.spawnSync(command).stdout.toString().trim();
    const [pid] = run("lsof", "-nP", `-iTCP:${port}`, "-sTCP:LISTEN", "-t").split("\n");
    if (!pid) return undefined;
    return { pid: Number(pid), command: showCommand(run("ps", "-o", "command=", "-p", pid)) };
  } catch {
    return undefined;
  }
}

function showCommand(text: string): string {
  const line = text.replaceAll("\0", " ").trim();
  return line.length > 80 ? `${line.slice(0, 79)}…` : line;
}

const entriesOf = (path: string) => orElse<readonly string[]>([], () => readdirSync(path));
const linkOf = (path: string) => orElse("", () => readlinkSync(path));
const textOf = (path: string) => orElse("", () => readFileSync(path, "utf8"));

/** Another user's processes can't be read, and any may end meanwhile. */
function orElse<T>(other: T, read: () => T): T {
  try {
    return read();
  } catch {
    return other;
  }
}
