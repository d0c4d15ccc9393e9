/** A short run of `npm run torture -- --network`, if the machine allows it, and its cleanup. */
import { expect, test } from "bun:test";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { has } from "../../../support/runner/needs.ts";
import { temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";
import { whyNoNamespaces } from "./namespaces.ts";
import { describeNetworkPlan, drawNetworkPlans } from "./plan.ts";

const MAIN = resolve(import.meta.dir, "../main.ts");
const canRun = has("root", whyNoNamespaces() === undefined);
const newDirectory = temporaryDirectories();

function run(...args: readonly string[]) {
  const command = [process.execPath, MAIN, "--network", "--seed", "5", ...args];
  const env = { ...process.env, TMPDIR: newDirectory() };
  return Bun.spawn(command, { env, stdout: "pipe", stderr: "pipe" });
}

/** Returns the host's network configuration. */
function ownNetwork(): string {
  const rules = Bun.spawnSync(["nft", "list", "ruleset"]).stdout.toString();
  return [...readdirSync("/sys/class/net"), readFileSync("/etc/hosts", "utf8"), rules].join("\n");
}

/** Returns all descendants of a process. */
function startedBy(pid: number): readonly number[] {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ");
  const pids = children.filter(Boolean).map(Number);
  return [...pids, ...pids.flatMap(startedBy)];
}

test("every network fault is drawn once before any is repeated", () => {
  const draw = drawNetworkPlans(createSeededRandom(7));
  const plans = Array.from({ length: 36 }, () => describeNetworkPlan(draw()));
  expect(new Set(plans.slice(0, 18)).size).toBe(18);
  expect(new Set(plans.slice(18)).size).toBe(18);
  expect(plans[0]).toBe("isolate the leader: all packets are dropped");
});

test("prints one SKIPPED line and exits with 0 if namespaces are unavailable", async () => {
  const command = [process.execPath, MAIN, "--network", "--rounds", "1"];
  const child = Bun.spawn(command, { env: { PATH: "/nowhere" }, stdout: "pipe" });
  expect(await new Response(child.stdout).text()).toMatch(/^SKIPPED [^\n]+\n$/);
  expect(await child.exited).toBe(0);
});

test.if(canRun)("isolating the leader loses no writes", async () => {
  const before = ownNetwork();
  const child = run("--rounds", "1");
  const text = await new Response(child.stdout).text();
  expect(text).toContain("1 of 1 rounds");
  expect(text).toContain(" 0 violations");
  expect(text).toContain("network splits: 1;");
  expect(await child.exited).toBe(0);
  expect(ownNetwork()).toBe(before);
});

for (const signal of ["SIGINT", "SIGKILL"] as const) {
  test.if(canRun)(`leaves nothing behind after ${signal}`, async () => {
    const before = ownNetwork();
    const child = run("--rounds", "9");
    const errors = child.stderr.getReader();
    const decoder = new TextDecoder();
    for (let text = ""; !text.includes("round 1");) {
      const { value, done } = await errors.read();
      if (done) throw new Error(`the run exited unexpectedly: ${text}`);
      text += decoder.decode(value);
    }
    const started = startedBy(child.pid);
    expect(started.length).toBeGreaterThan(3);
    child.kill(signal);
    await child.exited;
    const isGone = () => !started.some((pid) => existsSync(`/proc/${pid}`));
    await waitUntil(isGone, { what: "every node to exit", timeoutMs: 60_000 });
    expect(ownNetwork()).toBe(before);
  });
}
