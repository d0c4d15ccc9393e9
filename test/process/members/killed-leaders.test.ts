/** Leaders are killed in the middle of each change, while clients record a history. */
import { expect, test } from "bun:test";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import type { Answer } from "../../support/http/call.ts";
import type { GroupNode } from "../../support/processes/kvnode-process.ts";
import { SEED } from "../../support/runner/seed.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { checkHistory } from "../torture/checks.ts";
import { Counts } from "../torture/counts.ts";
import { Ledger } from "../torture/ledger.ts";
import { Load, type Route } from "../torture/load.ts";
import { ChangingGroup, type Failover } from "./changing-group.ts";

const PROGRESS_MS_MAX = 30_000;
/** Each step of a change takes this long, so that a kill arrives before the next one. */
const SLOW_LINKS = { MIN_DELAY: "15ms", MAX_DELAY: "30ms" };
/** A leader logs these when it enters the joint configuration. */
const JOINT = /"member\.(?:promoted|demoted)"/g;

class Scenario {
  readonly #group: ChangingGroup;
  readonly #random = createSeededRandom(SEED);
  readonly #ledger = new Ledger();
  readonly #tally = new Counts();
  /** Clients also use nodes that are not members yet, or no longer. */
  readonly #urls: string[];
  readonly #load: Load;

  constructor(group: ChangingGroup) {
    this.#group = group;
    this.#urls = group.members.map(({ url }) => url);
    const route: Route = {
      targetOf: (client) => this.#urls[client % this.#urls.length] as string,
      answered: ({ operation }) => Bun.sleep(operation.outcome === "ok" ? 4 : 25),
    };
    const parts = { random: this.#random, ledger: this.#ledger, tally: this.#tally };
    this.#load = new Load({ label: "key", route, ...parts, keys: 40 });
  }

  async add(): Promise<void> {
    const voters = this.#group.members;
    const node = await this.#group.startEmpty();
    this.#urls.push(node.url);
    // It can be elected as soon as it has the joint entry.
    this.#group.expectMember(node);
    await this.#interrupt(["add", node.url], voters);
    await this.#recover();
  }

  async removeLeader(): Promise<void> {
    const leader = await this.#group.leader();
    await this.#interrupt(["remove", leader.url], this.#group.members);
    this.#group.expectGone(leader);
    await this.#recover();
  }

  /** Returns the violations. */
  async check(): Promise<string[]> {
    const history = await this.#load.stop();
    const violations = [...this.#load.faults, ...checkHistory(history, this.#ledger, this.#tally)];
    await this.#group.converged();
    for (const node of this.#group.members) {
      expect((await this.#group.ask(node, "GET", "/status")).body.possibleLoss).toEqual([]);
    }
    for (const key of this.#ledger.keys) {
      const { status, body } = await this.#read(key);
      const stored = status === 200 ? body : {};
      const found = { value: JSON.stringify(stored.value), version: stored.version };
      const violation = this.#ledger.check(key, found);
      if (violation !== undefined) violations.push(violation.message);
    }
    return violations;
  }

  stop(): Promise<unknown> {
    return this.#load.stop();
  }

  /** A read that an election interrupts must not count as a missing key. */
  #read(key: string): Promise<Answer> {
    const read = async () => {
      const answer = await this.#group.ask(await this.#group.leader(), "GET", `/kv/${key}`);
      expect([200, 404], answer.text).toContain(answer.status);
      return answer;
    };
    return waitUntil(read, { what: `a read of ${key}` });
  }

  /** Kills the leader that enters the joint configuration. `voters` are those before the change. */
  async #interrupt(args: readonly string[], voters: readonly GroupNode[]): Promise<void> {
    const group = this.#group;
    await this.#load.progress(20, PROGRESS_MS_MAX);
    const joints = (node: GroupNode) => node.stdout().match(JOINT)?.length ?? 0;
    const before = new Map(voters.map((node) => [node, joints(node)]));
    const hasEntered = (node: GroupNode) => joints(node) !== before.get(node);
    let command: Promise<unknown> | undefined;
    const findLeader = () => {
      const found = voters.find(hasEntered);
      // A stall can fail the request before the change has begun. It is never repeated afterward.
      if (found === undefined) {
        command ??= group.run(["member", ...args], voters.at(-1)).then(() => {
          command = undefined;
        });
      }
      return found;
    };
    const leader = await waitUntil(findLeader, { what: "a joint configuration", intervalMs: 1 });
    // The entry has then reached none of the followers, some, or all.
    await Bun.sleep(40 * this.#random.next());
    await leader.stop("SIGKILL");
    const others = group.members.filter((node) => node !== leader);
    // The default quorum of a smaller group needs the killed node.
    if (group.options.failover === "automatic" && voters.length >= 3) await group.leader(others);
    group.start(leader);
    await command;
  }

  /** The change must complete unaided. */
  async #recover(): Promise<void> {
    await this.#group.settled();
    await this.#load.progress(20, PROGRESS_MS_MAX);
  }
}

async function resize(failover: Failover, sizes: readonly number[]): Promise<string[]> {
  const group = new ChangingGroup({ failover, env: SLOW_LINKS });
  const scenario = new Scenario(await group.create(sizes[0] as number));
  try {
    for (const size of sizes) {
      while (group.members.length < size) await scenario.add();
      while (group.members.length > size) await scenario.removeLeader();
    }
    return await scenario.check();
  } catch (error) {
    process.stderr.write(`${await group.report()}\n`);
    throw error;
  } finally {
    await scenario.stop();
  }
}

test("from 3 to 5 to 3 members with killed leaders, the history is linearizable", async () => {
  expect(await resize("automatic", [3, 5, 3])).toEqual([]);
});

test("from 1 to 3 members with killed leaders, the history is linearizable", async () => {
  expect(await resize("manual", [1, 3])).toEqual([]);
});
