/**
 * Clients that cache what they read, with CLIENT TRACKING. Each stays at one node until that closes
 * its connection, and is never cut off from it.
 */
import { delay } from "#base/clock.ts";
import type { Random } from "#base/random.ts";
import { bytesOf } from "#core/entries/value.ts";
import { chance, logUniform, pick } from "#playground/simulation/draw.ts";
import type { ClientParts } from "./client.ts";
import type { Port } from "./port.ts";
import { TcpConnection } from "./tcp.ts";

const CLIENTS = 3;
/** With so many, a later write rarely hides a lost invalidation. */
const KEYS_PER_TAG = 6;
const OUTDATED_MS_MAX = 4_000;
const LOOK_EVERY_MS = 100;
const MODES = ["", " OPTIN", " OPTOUT", " BCAST"];

/** An error is an Error, a map is a list, and a push is a list that starts with `invalidate`. */
type Value = string | null | Error | Value[];

interface Cached {
  readonly value: Value;
  /** How long the node has been able to tell the client since a leader committed another value. */
  outdatedMs: number | undefined;
}

interface Session {
  readonly connection: TcpConnection;
  readonly mode: string;
  readonly cache: Map<string, Cached>;
  /** What to do with each reply that is due. */
  readonly handlers: ((reply: Value) => void)[];
}

export class CachingClients {
  readonly keys: readonly string[];
  readonly #parts: ClientParts;
  readonly #random: Random;
  readonly #sessions = new Set<Session>();
  /** When each acknowledged write was, by its value, and when each key's latest one was sent. */
  readonly #acknowledgedAtMs = new Map<Value, number>();
  readonly #replacedAtMs = new Map<string, number>();
  #stoppedAtMs = Number.POSITIVE_INFINITY;

  constructor(parts: ClientParts, random: Random, tags: readonly string[]) {
    this.#parts = parts;
    this.#random = random;
    this.keys = tags.flatMap((tag) =>
      Array.from({ length: KEYS_PER_TAG }, (_, index) => `{${tag}}cached${index}`),
    );
    parts.world.clock.every(LOOK_EVERY_MS, () => this.#look());
    for (let client = 0; client < CLIENTS; client++) void this.#run();
  }

  start(): void {
    this.#stoppedAtMs = Number.POSITIVE_INFINITY;
  }

  /** The connections stay open until the last invalidations are due. */
  stop(): void {
    this.#stoppedAtMs = this.#parts.world.clock.nowMs();
  }

  async #run(): Promise<void> {
    const { clock } = this.#parts.world;
    const thinkMs = logUniform(this.#random, 50, 400);
    for (let session: Session | undefined; ; ) {
      await delay(clock, thinkMs * (0.5 + this.#random.next()));
      if (clock.nowMs() > this.#stoppedAtMs) continue;
      if (session === undefined || !this.#sessions.has(session)) session = this.#connect();
      else if (session.handlers.length === 0) this.#work(session);
    }
  }

  #connect(): Session | undefined {
    const { world, portOf } = this.#parts;
    const port = portOf(pick(this.#random, world.machines));
    if (port === undefined) return undefined;
    const latencyMs = logUniform(this.#random, 0.05, 2);
    const path = { clock: world.clock, ip: "10.0.2.1", latencyMs, isCut: () => false };
    const connection = new TcpConnection(port, path);
    const mode = pick(this.#random, MODES);
    const session: Session = { connection, mode, cache: new Map(), handlers: [] };
    connection.onReply = (text) => this.#received(session, text);
    this.#sessions.add(session);
    this.#send(session, "HELLO 3");
    if (chance(this.#random, 0.3)) this.#send(session, "READONLY");
    this.#send(session, `CLIENT TRACKING ON${mode}`, (reply) => {
      if (reply !== "OK") this.#close(session);
    });
    return session;
  }

  #work(session: Session): void {
    const key = pick(this.#random, this.keys);
    if (!session.cache.has(key)) this.#read(session, key);
    if (!chance(this.#random, 0.25)) return;
    const { world, nextName } = this.#parts;
    const [value, sentAtMs] = [nextName(), world.clock.nowMs()];
    this.#send(session, `SET ${key} ${value}`, (reply) => {
      if (reply !== "OK") return;
      this.#acknowledgedAtMs.set(value, world.clock.nowMs());
      this.#replacedAtMs.set(key, Math.max(sentAtMs, this.#replacedAtMs.get(key) ?? 0));
    });
  }

  #read(session: Session, key: string): void {
    const replacedAtMs = this.#replacedAtMs.get(key);
    const keep = (value: Value) => {
      if (value instanceof Error) return;
      const writtenAtMs = value === null ? 0 : this.#acknowledgedAtMs.get(value);
      if ((writtenAtMs ?? Infinity) < (replacedAtMs ?? 0)) {
        this.#broken(session, `read ${value}, which an acknowledged write had replaced`, key);
      }
      session.cache.set(key, { value, outdatedMs: undefined });
    };
    if (session.mode === " OPTIN") this.#send(session, "CLIENT CACHING YES");
    if (chance(this.#random, 0.5)) this.#send(session, `GET ${key}`, keep);
    else {
      for (const command of ["MULTI", `PTTL ${key}`, `GET ${key}`]) this.#send(session, command);
      this.#send(session, "EXEC", (it) => keep(Array.isArray(it) ? (it[1] as Value) : it));
    }
  }

  #send(session: Session, command: string, handler: (reply: Value) => void = () => {}): void {
    session.handlers.push(handler);
    session.connection.send(`${command}\r\n`);
  }

  #received(session: Session, text: string | undefined): void {
    if (text === undefined) this.#close(session);
    const lines = text?.split("\r\n").slice(0, -1) ?? [];
    while (lines.length > 0) {
      const isPush = lines[0]?.startsWith(">");
      const value = takeValue(lines);
      const keys = isPush ? ((value as Value[])[1] as string[] | null) : undefined;
      if (keys === undefined) session.handlers.shift()?.(value);
      else for (const key of keys ?? this.keys) session.cache.delete(key);
    }
  }

  #close(session: Session): void {
    if (this.#sessions.delete(session)) session.connection.close();
  }

  #look(): void {
    const { world, portOf } = this.#parts;
    const isOver = world.clock.nowMs() > this.#stoppedAtMs + 2 * OUTDATED_MS_MAX;
    const ports = world.machines.flatMap((machine) => portOf(machine) ?? []);
    for (const session of this.#sessions) {
      const { gate } = session.connection.port.process;
      // The client of a machine that has lost power notices that by a timeout of its own.
      if (isOver || world.restoring || !gate.alive) this.#close(session);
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
