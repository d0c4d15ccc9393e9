/** Which of several controllers gets a worker's heartbeats. */
import { describe, expect, test } from "bun:test";
import { refusal } from "#base/errors.ts";
import type { HeartbeatAnswer } from "#core/contracts/protocol/heartbeat.ts";
import { ControllerList } from "#core/worker/controller-list.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { ScriptedWorker } from "../../../support/stand-ins/scripted-worker.ts";

type State = "leader" | "standby" | "dead" | "frozen" | "refusing";

async function startList(states: Record<string, State>) {
  const clock = new VirtualClock();
  const worker = new ScriptedWorker("w1");
  const announced: string[] = [];
  const leaders: string[] = [];
  async function reach<T>(address: string, answer: T): Promise<T> {
    if (states[address] === "dead") throw new Error("unreachable");
    return states[address] === "frozen" ? new Promise(() => {}) : answer;
  }
  const list: ControllerList = new ControllerList({
    clock,
    intervalMs: 1_000,
    presence: worker,
    onNewLeader: () => leaders.push(list.address),
    controllers: Object.keys(states).map((address) => ({
      address,
      announce() {
        announced.push(address);
        return reach(address, states[address] === "leader");
      },
      async heartbeat() {
        if (states[address] === "refusing") throw refusal("id_taken", "The ID is taken.");
        return reach(address, {} as HeartbeatAnswer);
      },
    })),
  });
  list.start();
  await clock.advance(0);
  const beat = () => list.heartbeat(worker.heartbeat()).catch(() => {});
  return { clock, list, announced, leaders, beat };
}

describe("a worker's list of controllers", () => {
  test("sends no presence to the only controller", async () => {
    const { clock, announced } = await startList({ c1: "leader" });
    await clock.advance(3_000);
    expect(announced).toEqual([]);
  });

  test("follows the leader, even while the former one is frozen", async () => {
    const states: Record<string, State> = { c1: "standby", c2: "leader" };
    const { clock, leaders, announced } = await startList(states);
    Object.assign(states, { c1: "leader", c2: "frozen" });
    await clock.advance(5_000);
    expect(leaders).toEqual(["c2", "c1"]);
    expect(announced).toEqual(["c2", "c1", "c2"]);
  });

  test("uses a standby that responds if it can't reach the leader", async () => {
    const { list, beat } = await startList({ c1: "dead", c2: "dead", c3: "standby" });
    await beat();
    expect(list.address).toBe("c3");
  });

  test("stays with a controller that refuses the worker", async () => {
    const { list, beat } = await startList({ c1: "refusing", c2: "standby" });
    await beat();
    expect(list.address).toBe("c1");
  });
});
