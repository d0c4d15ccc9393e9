/**
 * A Redis client that keeps trying. Like redis-py, it keeps its connection after an error, closes
 * it after a timeout, and first asks the sentinel that answered last.
 */
import { delay } from "#base/clock.ts";
import type { Random } from "#base/random.ts";
import { between, chance, logUniform, pick, shuffled } from "../draw.ts";
import type { NodeMachine } from "../world/node-machine.ts";
import type { SimulatedWorld } from "../world/simulated-world.ts";
import { type AbandonedWrites, isCutOff } from "./abandoned-writes.ts";
import { DEFAULTS, type Port } from "./port.ts";
import { TcpConnection } from "./tcp.ts";

export interface ClientParts {
  readonly world: SimulatedWorld;
  readonly abandoned: AbandonedWrites;
  portOf(machine: NodeMachine): Port | undefined;
  /** Returns a new name for a write. */
  nextName(): string;
}

export class ConnectedClient {
  readonly key: string;
  isWorking = false;
  /** Added to its timeout. */
  slackMs = 0;
  /** When it sent its latest write that was acknowledged. */
  servedAtMs = Number.NEGATIVE_INFINITY;
  lastFailure = "";
  readonly #parts: ClientParts;
  readonly #random: Random;
  readonly #ip: string;
  readonly #timeoutMs: number;
  readonly #thinkMs: number;
  /** If not, it tries the nodes in turn, as behind a load balancer. */
  readonly #usesSentinels: boolean;
  /** Whether it can't reach a node that is cut off from all others. */
  readonly #isRemote: boolean;
  readonly #machines: NodeMachine[];
  #connection: TcpConnection | undefined;

  constructor(parts: ClientParts, random: Random, key: string) {
    this.key = key;
    this.#parts = parts;
    this.#random = random;
    this.#ip = `10.0.0.${between(random, 1, 254)}`;
    this.#timeoutMs = logUniform(random, 300, 3_000);
    this.#thinkMs = logUniform(random, 100, 600);
    this.#usesSentinels = chance(random, 0.7);
    // Of two machines, a cut isolates both.
    this.#isRemote = chance(random, 0.4) && parts.world.allMachines.length > 2;
    this.#machines = shuffled(random, parts.world.machines);
  }

  async run(): Promise<void> {
    for (;;) {
      await delay(this.#parts.world.clock, this.#thinkMs * (0.5 + this.#random.next()));
      if (!this.isWorking) continue;
      this.#connection ??= this.#connect(await this.#findNode());
      if (this.#connection !== undefined) await this.#write(this.#connection);
    }
  }

  async #write(connection: TcpConnection): Promise<void> {
    const { world, abandoned } = this.#parts;
    const commands = this.#drawCommands();
    const sentAtMs = world.clock.nowMs();
    const replies = await this.#ask(connection, commands);
    const outcome = replies === undefined ? "no reply" : /^-.*/m.exec(replies)?.[0];
    const what = `${connection.port.process.name} gives ${outcome ?? "OK"}`;
    world.trace.note([what.length], () => `${what} to ${JSON.stringify(commands)}`);
    if (outcome === undefined) this.servedAtMs = sentAtMs;
    else this.lastFailure = what;
    if (replies !== undefined) return;
    connection.close();
    abandoned.closed(connection, commands);
    this.#connection = undefined;
  }

  #drawCommands(): string {
    const { nextName } = this.#parts;
    const set = () => `SET ${this.key} ${nextName()}\r\n`;
    const before = pick(this.#random, [
      () => "",
      () => `${set()}GET {${this.key}}absent\r\nSELECT 0\r\n`,
      () => `MULTI\r\n${set()}EXEC\r\n`,
      () => `BLPOP {${this.key}}${nextName()} 0.01\r\n`,
    ]);
    return before() + set();
  }

  async #findNode(): Promise<NodeMachine | undefined> {
    const machines = this.#machines;
    for (let left = machines.length; left > 0; left--) {
      const named = this.#usesSentinels ? await this.#askSentinel(machines[0]) : undefined;
      if (named !== undefined) return named;
      machines.push(machines.shift() as NodeMachine);
      if (!this.#usesSentinels) return machines[0];
    }
    this.lastFailure = "no sentinel names a master";
    return undefined;
  }

  async #askSentinel(sentinel: NodeMachine | undefined): Promise<NodeMachine | undefined> {
    const connection = this.#connect(sentinel);
    const question = `SENTINEL get-master-addr-by-name ${DEFAULTS.sentinelName}\r\n`;
    const reply = connection && (await this.#ask(connection, question));
    connection?.close();
    const host = reply?.split("\r\n")[2];
    return this.#machines.find(({ address }) => address === `http://${host}`);
  }

  #connect(machine: NodeMachine | undefined): TcpConnection | undefined {
    const { world, portOf } = this.#parts;
    const port = machine && portOf(machine);
    if (port === undefined) return undefined;
    const isCut = () => this.#isRemote && isCutOff(world, port.process.slot);
    const latencyMs = logUniform(this.#random, 0.05, 2);
    return new TcpConnection(port, { clock: world.clock, ip: this.#ip, latencyMs, isCut });
  }

  #ask(connection: TcpConnection, commands: string): Promise<string | undefined> {
    return connection.ask(commands, this.#timeoutMs + this.slackMs);
  }
}
