/** A group of three with the applications of failover-clients.ts, and the checks after a fault. */
import { expect } from "bun:test";
import { Redis } from "ioredis";
import { HOST } from "../../libraries/places.ts";
import { type GroupNode, LINK_FAULTS, runKvnode } from "../../support/processes/kvnode-process.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { portOf, type redisNodes } from "../nodes.ts";
import { Applications, type Options } from "./failover-clients.ts";

export const SETTINGS = {
  ...LINK_FAULTS,
  REDIS_DISCOVERY: "cluster",
  WRITE_QUORUM: "1",
  FAILOVER_TIMEOUT: "1s",
  REPLICATION_TIMEOUT: "2s",
};

export function cutFrom({ env }: GroupNode) {
  const cut = { cut: true, delayMs: 0 };
  return { ...cut, port: Number(env.PORT), back: cut };
}

type Fleet = ReturnType<typeof redisNodes>;

export class UsedGroup implements Disposable {
  /** The members that work. */
  members: GroupNode[];
  readonly #nodes: Fleet["nodes"];
  readonly #applications: Applications;
  /** For each writer, the longest time without an acknowledgment during each fault. */
  readonly #pausesMs = new Map<string, number[]>();
  #round = 0;

  private constructor(nodes: Fleet["nodes"], members: GroupNode[], options: Options) {
    this.#nodes = nodes;
    this.members = members;
    this.#applications = new Applications(members.map(portOf), options);
  }

  static async start({ nodes, directory }: Fleet, options: Options = {}): Promise<UsedGroup> {
    const members = await nodes.group(() => ({ ...SETTINGS, DATA_DIR: directory() }));
    await nodes.upgraded(...members);
    using starting = new DisposableStack();
    const group = starting.use(new UsedGroup(nodes, members, options));
    await group.#applications.start();
    await group.untilAllServed();
    starting.move();
    return group;
  }

  /** Applies `fault` to the leader, and waits until all clients use the other members. */
  async loseLeader(fault: (leader: GroupNode) => unknown): Promise<GroupNode> {
    const leader = await this.#nodes.leaderAmong(this.members);
    this.members = this.members.filter((node) => node !== leader);
    await this.through(() => fault(leader));
    return leader;
  }

  /** Makes a change, waits until all clients are served after it, and notes their pauses. */
  async through(change: () => unknown): Promise<void> {
    const sinceMs = performance.now();
    await change();
    await this.untilAllServed();
    for (const [name, results] of this.#writers()) {
      const times = [sinceMs, ...results.map(({ atMs }) => atMs).filter((at) => at > sinceMs)];
      const pauseMs = Math.max(...times.map((at, index) => at - (times[index - 1] ?? at)));
      this.#pausesMs.set(name, [...(this.#pausesMs.get(name) ?? []), pauseMs]);
    }
  }

  async admit(node: GroupNode): Promise<void> {
    this.members.push(node);
    await this.#nodes.ready(node);
    await this.untilAllServed();
  }

  async run(node: GroupNode, ...words: string[]): Promise<void> {
    expect(await runKvnode([...words, "--node", node.url])).toMatchObject({ code: 0 });
  }

  /**
   * Announces a new round at the leader until each role has seen it, and each writer has written
   * since. A client that stays at a node outside the group can do neither.
   */
  async untilAllServed(): Promise<void> {
    const { libraries, results } = this.#applications;
    const round = ++this.#round;
    using leader = await this.#connect();
    await waitUntil(() => leader.set("round", round), { what: "a write at the leader" });
    const sinceMs = performance.now();
    const isServed = async () => {
      await leader.publish("rounds", `${round}`);
      // An element is lost if it goes to a connection that is closing, as in Redis.
      for (const library of libraries) await leader.rpush(`rounds:${library}`, round);
      const waiting = [...results].filter(([name, all]) => {
        const { value = 0, atMs = 0 } = all.at(-1) ?? {};
        return name.endsWith("writer") ? atMs < sinceMs : value < round;
      });
      if (waiting.length > 0) throw new Error(waiting.map(([name]) => name).join(", "));
      return true;
    };
    await waitUntil(isServed, { what: `every client in round ${round}` });
  }

  async expectNoLoss(): Promise<void> {
    const { libraries, results, ran } = this.#applications;
    const valuesOf = (name: string) => (results.get(name) ?? []).map(({ value }) => value);
    using leader = await this.#connect();
    for (const library of libraries) {
      const acknowledged = valuesOf(`${library} writer`);
      const stored = new Set((await leader.smembers(`written:${library}`)).map(Number));
      expect([library, acknowledged.filter((value) => !stored.has(value))]).toEqual([library, []]);
    }
    const jobs = valuesOf("BullMQ writer");
    await waitUntil(() => jobs.every((job) => ran.has(job)), { what: "all accepted jobs to run" });
  }

  describePauses(): string {
    const lines = [...this.#pausesMs].map(([name, pausesMs]) => {
      const sorted = pausesMs.toSorted((one, other) => one - other).map(Math.round);
      const median = sorted[Math.floor(sorted.length / 2)];
      return `${name}: median ${median} ms, longest ${sorted.at(-1)} ms of ${sorted.length}`;
    });
    return lines.join("\n");
  }

  [Symbol.dispose](): void {
    this.#applications[Symbol.dispose]();
    for (const node of this.members) node.kill("SIGKILL");
  }

  #writers() {
    return [...this.#applications.results].filter(([name]) => name.endsWith("writer"));
  }

  async #connect() {
    const port = portOf(await this.#nodes.leaderAmong(this.members));
    const client = new Redis({ host: HOST, port }).on("error", () => {});
    return Object.assign(client, { [Symbol.dispose]: () => client.disconnect() });
  }
}
