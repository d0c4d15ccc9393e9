/**
 * Connections that cache what they read, with CLIENT TRACKING, and the checks of their caches. None
 * is ever cut off from its node. Their writes are part of the run's history.
 */
import { bytesOf } from "#core/entries/formats/value.ts";
import type { NodeMachine } from "../world/node-machine.ts";
import type { ClientParts } from "./client.ts";
import type { Port } from "./port.ts";
import { TcpConnection } from "./tcp.ts";

export const OUTDATED_MS_MAX = 4_000;
export const MODES = ["", " OPTIN", " OPTOUT", " BCAST"] as const;
const LOOK_EVERY_MS = 100;
/** Their number in the history, which no plain client has. */
const CLIENT = 100;

type Parts = Pick<ClientParts, "world" | "portOf">;

interface SessionOptions {
  readonly mode: (typeof MODES)[number];
  readonly latencyMs?: number;
  readonly isReadOnly?: boolean;
}

/** An error is an Error, a map is a list, and a push is a list that starts with `invalidate`. */
type Value = string | null | Error | Value[];

interface Cached {
  readonly value: Value;
  /** How long the node has been able to tell the client since a leader committed another value. */
  outdatedMs: number | undefined;
}

export interface Session {
  readonly connection: TcpConnection;
  readonly mode: string;
  readonly cache: Map<string, Cached>;
  /** What to do with each reply that is due. */
  readonly handlers: ((reply: Value) => void)[];
}

export class Caches {
  readonly #parts: Parts;
  readonly #sessions = new Set<Session>();
  /** When each acknowledged write was, by its value, and when each key's latest one was sent. */
  readonly #acknowledgedAtMs = new Map<Value, number>();
  readonly #replacedAtMs = new Map<string, number>();

  constructor(parts: Parts) {
    this.#parts = parts;
    parts.world.clock.every(LOOK_EVERY_MS, () => this.#look());
  }

  /** Returns undefined if the machine has no process. */
  connect(machine: NodeMachine, options: SessionOptions): Session | undefined {
    const { mode, latencyMs = 1, isReadOnly = false } = options;
    const { world, portOf } = this.#parts;
    const port = portOf(machine);
    if (port === undefined) return undefined;
    const path = { clock: world.clock, ip: "10.0.2.1", latencyMs, isCut: () => false };
    const connection = new TcpConnection(port, path);
    const session: Session = { connection, mode, cache: new Map(), handlers: [] };
    connection.onReply = (text) => this.#received(session, text);
    this.#sessions.add(session);
    const commands = ["HELLO 3", ...(isReadOnly ? ["READONLY"] : []), `CLIENT TRACKING ON${mode}`];
    this.#send(session, commands, (reply) => {
      if (reply !== "OK") this.#close(session);
    });
    return session;
  }

  isOpen(session: Session): boolean {
    return this.#sessions.has(session);
  }

  closeAll(): void {
    for (const session of this.#sessions) this.#close(session);
  }

  write(session: Session, key: string): void {
    const { world } = this.#parts;
    const operation = world.log.invoked({ client: CLIENT, key, kind: "write", length: 0 });
    const [value, sentAtMs] = [operation.value as string, world.clock.nowMs()];
    this.#send(session, [`SET ${key} '${value}'`], (reply) => {
      if (reply instanceof Error) {
        const isRefused = !reply.message.startsWith("INDETERMINATE");
        world.log.returned(operation, isRefused ? "refused" : "unknown");
        if (isRefused) world.watchOf(key).refused(operation);
        return;
      }
      world.log.returned(operation, "ok");
      this.#acknowledgedAtMs.set(value, world.clock.nowMs());
      this.#replacedAtMs.set(key, Math.max(sentAtMs, this.#replacedAtMs.get(key) ?? 0));
    });
  }

  /** Reads and caches the key. With OPTOUT, it may first read `uncached` in the same pipeline. */
  read(session: Session, key: string, how: "alone" | "transaction", uncached?: string): void {
    const replacedAtMs = this.#replacedAtMs.get(key);
    const commands = [
      ...(uncached === undefined ? [] : ["CLIENT CACHING NO", `GET ${uncached}`]),
      ...(session.mode === " OPTIN" ? ["CLIENT CACHING YES"] : []),
      ...(how === "alone" ? [`GET ${key}`] : ["MULTI", `PTTL ${key}`, `GET ${key}`, "EXEC"]),
    ];
    this.#send(session, commands, (reply) => {
      const value = Array.isArray(reply) ? (reply[1] as Value) : reply;
      if (value instanceof Error) return;
      const writtenAtMs = value === null ? 0 : this.#acknowledgedAtMs.get(value);
      if ((writtenAtMs ?? Infinity) < (replacedAtMs ?? 0)) {
        this.#broken(session, `read ${value}, which an acknowledged write had replaced`, key);
      }
      session.cache.set(key, { value, outdatedMs: undefined });
    });
  }

  /** Sends the commands in one packet. The handler gets the last reply. */
  #send(session: Session, commands: readonly string[], handler: (reply: Value) => void): void {
    session.handlers.push(...commands.slice(1).map(() => () => {}), handler);
    session.connection.send(`${commands.join("\r\n")}\r\n`);
  }

  #received(session: Session, text: string | undefined): void {
    if (text === undefined) this.#close(session);
    const lines = text?.split("\r\n").slice(0, -1) ?? [];
    while (lines.length > 0) {
      const isPush = lines[0]?.startsWith(">");
      const value = takeValue(lines);
      const keys = isPush ? ((value as Value[])[1] as string[] | null) : undefined;
      if (keys === undefined) session.handlers.shift()?.(value);
      else for (const key of keys ?? session.cache.keys()) session.cache.delete(key);
    }
  }

  #close(session: Session): void {
    if (this.#sessions.delete(session)) session.connection.close();
  }

  #look(): void {
    const { world, portOf } = this.#parts;
    if (this.#sessions.size === 0) return;
    const ports = world.machines.flatMap((machine) => portOf(machine) ?? []);
    for (const session of this.#sessions) {
      const { gate } = session.connection.port.process;
      // The client of a machine that has lost power notices that by a timeout of its own.
      if (world.restoring || !gate.alive) this.#close(session);
      else for (const [key, cached] of session.cache) this.#check(session, key, cached, ports);
    }
  }

  #check(session: Session, key: string, cached: Cached, ports: readonly Port[]): void {
    const { port } = session.connection;
    if (cached.outdatedMs === undefined) {
      const value = committedValue(key, port.service.partitioned?.partitionOf(key) ?? 0, ports);
      if (value !== undefined && value !== cached.value) cached.outdatedMs = 0;
    } else if (port.process.gate.frozen) cached.outdatedMs = 0;
    else if (port.process.gate.running) cached.outdatedMs += LOOK_EVERY_MS;
    if ((cached.outdatedMs ?? 0) > OUTDATED_MS_MAX) {
      this.#broken(session, `still has ${cached.value} after ${OUTDATED_MS_MAX} ms`, key);
    }
  }

  #broken({ connection, mode }: Session, what: string, key: string): void {
    const client = `a tracking${mode} client of ${connection.port.process.name}`;
    this.#parts.world.broken("cached", `${key}: ${client} ${what}`, key);
  }
}

/** The key's value at the newest leader. Undefined if there is none, or it is not committed. */
function committedValue(key: string, partition: number, ports: readonly Port[]) {
  const leaders = ports.flatMap(({ node }) => node.groups.get(partition)?.leader?.proposer ?? []);
  const [leader] = leaders.sort((one, other) => other.epoch - one.epoch);
  const entry = leader?.replica.get(key);
  if (leader === undefined || !leader.isCommitted(entry?.sequence ?? 0)) return undefined;
  return entry?.value === undefined ? null : bytesOf(entry);
}

/** No value of these clients contains a line break. */
function takeValue(lines: string[]): Value {
  const line = lines.shift() ?? "";
  const [kind, rest] = [line[0], line.slice(1)];
  if (kind === "_") return null;
  if (kind === "-") return new Error(rest);
  if (kind === "$") return lines.shift() ?? "";
  if (kind === "+" || kind === ":") return rest;
  return Array.from({ length: Number(rest) * (kind === "%" ? 2 : 1) }, () => takeValue(lines));
}
