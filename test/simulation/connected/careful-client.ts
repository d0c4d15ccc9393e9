/**
 * A Redis client that relies on WAIT, WAITAOF and Unix times, with the checks of their replies. It
 * sends one command or transaction at a time, and is never cut off from its node.
 */
import { delay } from "#base/clock.ts";
import type { Random } from "#base/random.ts";
import { between, chance, logUniform, pick } from "../draw.ts";
import type { NodeMachine } from "../world/node-machine.ts";
import { DAY_MS } from "../world/wall-offsets.ts";
import type { ClientParts } from "./client.ts";
import { type Appended, groupOf, Holdings } from "./holdings.ts";
import type { Port } from "./port.ts";
import { TcpConnection } from "./tcp.ts";

const TIMEOUT_MS = 8_000;
/** It covers rounding, and a busy leader's clock, which runs ahead of the simulation's. */
const SLACK_MS = 1_000;
/** The strings stay below the size at which they are stored in chunks. */
const APPENDS_MAX = 150;

export interface CarefulKeys {
  /** In a cluster, each is in another partition. */
  readonly appended: readonly string[];
  readonly expiring: string;
}

/** What the client knows about its connection. */
interface Session {
  readonly connection: TcpConnection;
  /** The acknowledged writes that the next count covers. */
  writes: Appended[];
  /** Whether a write was indeterminate since the last count. */
  isInDoubt: boolean;
  /** When the expiring key was last given a time, and the TTL that it then had. */
  lives?: { sinceMs: number; leftMs: number } | undefined;
}

export class CarefulClient {
  isWorking = false;
  readonly #parts: Pick<ClientParts, "world" | "portOf">;
  readonly #keys: CarefulKeys;
  readonly #holdings: Holdings;
  #session: Session | undefined;
  #appends = 0;
  /** Whether a write of the expiring key may still arrive, after its client has moved on. */
  #hasStrayWrite = false;
  /** What the wall clocks of that key's leaders have shown since the last command was sent. */
  #leaderClocks = { minMs: Infinity, maxMs: -Infinity };
  readonly #leaders = new Set<Port>();

  constructor(parts: Pick<ClientParts, "world" | "portOf">, keys: CarefulKeys) {
    this.#parts = parts;
    this.#keys = keys;
    this.#holdings = new Holdings(parts.world, keys.appended);
  }

  stepped(port: Port): void {
    this.#holdings.stepped(port);
    const leads = groupOf(port, this.#keys.expiring)?.leader !== undefined;
    // A leader may step down in the same step in which it ran the command.
    if (leads) this.#leaders.add(port);
    else if (!this.#leaders.delete(port)) return;
    const [clocks, nowMs] = [this.#leaderClocks, port.process.clock.timeOfDayMs()];
    clocks.minMs = Math.min(clocks.minMs, nowMs);
    clocks.maxMs = Math.max(clocks.maxMs, nowMs);
  }

  async run(random: Random): Promise<void> {
    const { world } = this.#parts;
    const thinkMs = logUniform(random, 50, 400);
    for (;;) {
      await delay(world.clock, thinkMs * (0.5 + random.next()));
      if (!this.isWorking) this.close();
      else if (this.#session === undefined) this.connect(pick(random, world.machines));
      else await this.#work(random);
    }
  }

  #work(random: Random): Promise<void> {
    const { machines, clock, skippedMs } = this.#parts.world;
    const key = pick(random, this.#keys.appended);
    const command = pick(random, ["WAIT", "WAITAOF 0"]);
    const wait = `${command} ${between(random, 0, 3)} ${Math.ceil(logUniform(random, 1, 2_000))}`;
    const kind = pick(random, ["append", "append", "both", "wait", "expire"]);
    if (kind === "wait" || (kind !== "expire" && this.#appends >= APPENDS_MAX)) {
      return this.wait(wait);
    }
    if (kind !== "expire") return this.append(key, kind === "both" ? wait : undefined);
    const nowMs = clock.timeOfDayMs() + skippedMs + pick(random, machines).wallOffsetMs;
    const aheadMs = logUniform(random, 100, 2 * DAY_MS) * (chance(random, 0.7) ? 1 : -1);
    return this.expireAt(Math.round(nowMs + aheadMs), pick(random, ["SET", "GETEX", "PEXPIREAT"]));
  }

  connect(machine: NodeMachine): void {
    const { world, portOf } = this.#parts;
    const port = portOf(machine);
    if (port === undefined) return;
    const path = { clock: world.clock, ip: "10.0.3.1", latencyMs: 0.5, isCut: () => false };
    this.#session = { connection: new TcpConnection(port, path), writes: [], isInDoubt: false };
  }

  close(): void {
    this.#session?.connection.close();
    this.#session = undefined;
  }

  /** Writes, and pipelines this WAIT or WAITAOF behind the write. */
  async append(key = this.#keys.appended[0] as string, wait?: string): Promise<void> {
    const name = `(${this.#appends++})`;
    const sinceCalmMs = this.#holdings.calmMs;
    const [session, lines] = await this.#ask([`APPEND ${key} ${name}`].concat(wait ?? []));
    if (lines?.[0]?.startsWith(":")) session?.writes.push({ key, name });
    if (session && lines && wait) this.#checkCount(session, wait, lines.at(-1), sinceCalmMs);
  }

  async wait(command: string): Promise<void> {
    const sinceCalmMs = this.#holdings.calmMs;
    const [session, lines] = await this.#ask([command]);
    if (session && lines) this.#checkCount(session, command, lines.at(-1), sinceCalmMs);
  }

  #checkCount(session: Session, command: string, reply = "", sinceCalmMs = 0): void {
    const { world } = this.#parts;
    if (!reply.startsWith(":")) return;
    const count = Number(reply.slice(1));
    const broken = (why: string) => {
      const what = `${session.connection.port.process.name} replies ${count} to ${command}`;
      world.broken("counted", `${what}, although ${why}`);
    };
    if (count > 0 && session.isInDoubt) broken("a write was indeterminate");
    if (count > 0 && command.startsWith("WAITAOF") && !world.parameters.durable) {
      broken("no node has a disk");
    }
    // After a count of 0, the node may cover only the later writes.
    if (count === 0) session.writes = [];
    session.isInDoubt = false;
    const { partitioned } = session.connection.port.service;
    const shares = Map.groupBy(session.writes, ({ key }) => partitioned?.partitionOf(key));
    for (const writes of shares.values()) {
      const holders = this.#holdings.count(writes, sinceCalmMs);
      // One of them is the leader.
      if (count >= holders) broken(`${holders} nodes have ${writes.map((it) => it.name).join("")}`);
    }
  }

  /** Gives the key this time, and reads its TTL before and after that in the same transaction. */
  async expireAt(unixMs: number, how: string): Promise<void> {
    const key = this.#keys.expiring;
    const option = how === "GETEX" ? "PXAT " : "";
    const writes =
      how === "SET"
        ? [`SET ${key} 1 PXAT ${unixMs}`]
        : [`SET ${key} 1`, `${how} ${key} ${option}${unixMs}`];
    const sinceMs = this.#trueMs;
    const clocks = { minMs: Infinity, maxMs: -Infinity };
    this.#leaderClocks = clocks;
    const [session, lines] = await this.#ask([
      "MULTI",
      `PTTL ${key}`,
      ...writes,
      `PTTL ${key}`,
      "EXEC",
    ]);
    const results = lines?.slice(lines.lastIndexOf("+QUEUED") + 1);
    if (session === undefined || !results?.[0]?.startsWith("*")) {
      this.#hasStrayWrite ||= results === undefined || session?.isInDoubt === true;
      return;
    }
    const [before = 0, leftMs = 0] = [results[1], results.at(-1)].map((it) => Number(it?.slice(1)));
    this.#checkKept(session, before);
    session.lives = { sinceMs, leftMs };
    const [leastMs, mostMs] = [unixMs - clocks.maxMs - SLACK_MS, unixMs - clocks.minMs + SLACK_MS];
    if (leftMs === -2 ? leastMs <= 0 : leftMs >= Math.max(0, leastMs) && leftMs <= mostMs) return;
    const what = `${how} at ${session.connection.port.process.name} leaves a PTTL of ${leftMs}`;
    const instead = `${Math.round(leastMs)} to ${Math.round(mostMs)}`;
    this.#parts.world.broken("absolute", `${what}, but its leader's clock gives ${instead}`, key);
  }

  /** No later leader's wall clock shortens a TTL. */
  #checkKept({ lives, connection }: Session, leftMs: number): void {
    const { world } = this.#parts;
    const { eviction = "none" } = connection.port.node.settings;
    const isExact = world.parameters.clockDrift === 0 && !world.parameters.rates.clockJump;
    if (lives === undefined || this.#hasStrayWrite || eviction !== "none" || !isExact) return;
    const dueMs = Math.round(lives.leftMs - (this.#trueMs - lives.sinceMs));
    if (Math.max(0, leftMs) >= dueMs - SLACK_MS) return;
    const key = this.#keys.expiring;
    world.broken("absolute", `${key} has a PTTL of ${leftMs} instead of ${dueMs}`, key);
  }

  get #trueMs(): number {
    return this.#parts.world.clock.nowMs() + this.#parts.world.skippedMs;
  }

  /** Resolves to the lines of the replies, unless the connection has ended or timed out. */
  async #ask(commands: readonly string[]): Promise<[Session | undefined, string[]?]> {
    const { world } = this.#parts;
    const session = this.#session;
    const replies = await session?.connection.ask(`${commands.join("\r\n")}\r\n`, TIMEOUT_MS);
    const lines = replies?.split("\r\n").slice(0, -2);
    world.trace.note([replies?.length ?? 0], () => `${commands.join("; ")} → ${lines?.join(" ")}`);
    if (session === undefined || lines === undefined || world.restoring) {
      this.close();
      return [undefined];
    }
    session.isInDoubt ||= lines.some((line) => line.startsWith("-INDETERMINATE"));
    return [session, lines];
  }
}
