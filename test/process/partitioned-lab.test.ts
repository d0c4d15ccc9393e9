/** The faults page of `kvnode cluster --partitioned`, with faults of workers and the controller. */
import { afterAll, describe, expect, test } from "bun:test";
import type { SeenNode } from "#server/contracts/lab-view.ts";
import { askLessons } from "../support/http/lessons.ts";
import { startPartitionedLab } from "../support/processes/lab-cluster.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const KEY = "greeting";

const lab = await startPartitionedLab();
afterAll(() => lab.stop());

const write = (node: string, value: string) => lab.post("/lab/write", { node, key: KEY, value });

/** Returns the nodes by their role in the key's partition. */
async function copies() {
  const nodes = Object.values(await lab.see(KEY));
  const are = (role: SeenNode["copy"]) => nodes.filter(({ copy }) => copy === role);
  return { primary: are("primary"), replicas: are("replica"), without: are(null) };
}

/** Returns a worker's status according to the controller. */
async function statusOf(worker: string): Promise<string | undefined> {
  const { controller } = await lab.see();
  const workers = (controller?.status?.workers ?? []) as readonly Record<string, string>[];
  return workers.find(({ id }) => id === worker)?.status;
}

/** Waits until three workers have this value and none has a different one. */
async function allHold(value: string): Promise<void> {
  const holds = async () => {
    const { primary, replicas } = await copies();
    const held = [...primary, ...replicas].map((node) => node.held?.value);
    return held.length === 3 && held.every((one) => one === value);
  };
  await waitUntil(holds, { what: `three replicas of ${value}` });
}

describe("the faults page of a partitioned cluster", () => {
  test("shows a key's value on each replica, and which nodes have no replica", async () => {
    await write("worker1", "hello");
    await allHold("hello");
    const { primary, without } = await copies();
    expect(primary).toHaveLength(1);
    expect(without).toHaveLength(1);
    expect(without[0]?.held).toBeUndefined();
  });

  test("isolates a replica, which keeps the old value until its links are restored", async () => {
    const { primary, replicas } = await copies();
    const [from, to] = [primary[0]?.name ?? "", replicas[0]?.name ?? ""];
    await lab.post("/lab/link", { from, to, cut: true });
    await write(from, "behind its back");
    expect((await lab.see(KEY))[to]?.held?.value).toBe("hello");
    await lab.post("/lab/heal");
    await allHold("behind its back");
  });

  test("rejects writes that cannot be forwarded until the link is restored", async () => {
    const { primary, without } = await copies();
    const [leads, asked] = [primary[0]?.name ?? "", without[0]?.name ?? ""];
    await lab.post("/lab/link", { from: asked, to: leads, cut: true });
    await expect(write(asked, "lost on the way")).rejects.toThrow("error");
    expect((await lab.see(KEY))[leads]?.held?.value).toBe("behind its back");
    await lab.post("/lab/heal");
    await write(asked, "passed on");
    await allHold("passed on");
  });

  test("makes the controller mark a worker as down by cutting off its heartbeats", async () => {
    await lab.post("/lab/link", { from: "worker2", to: "controller", cut: true });
    const missed = { what: "the controller to mark worker2 as down", timeoutMs: 20_000 };
    await waitUntil(async () => (await statusOf("worker2")) === "down", missed);
    await lab.post("/lab/heal");
    const back = { what: "the controller to mark worker2 as up", timeoutMs: 20_000 };
    await waitUntil(async () => (await statusOf("worker2")) === "up", back);
  });

  test("kills and restarts the controller while writes continue", async () => {
    await lab.post("/lab/node", { node: "controller", deed: "kill" });
    await write("worker3", "without a controller");
    await lab.post("/lab/heal");
    const back = { what: "the controller to know its workers", timeoutMs: 20_000 };
    await waitUntil(async () => (await statusOf("worker3")) === "up", back);
    await allHold("without a controller");
  });

  test("has no lessons, and explains why", async () => {
    const { status, body } = await askLessons(lab.url, "run", { lesson: "lag" });
    expect(status).toBe(400);
    expect(body.message).toContain("need a single group");
  });
});
