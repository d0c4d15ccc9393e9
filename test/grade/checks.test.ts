/**
 * Single checks of `kvnode grade`, in the situations that a whole run reaches only by chance. The
 * servers sleep because these checks judge how long replies take.
 */
import { describe, expect, test } from "bun:test";
import { checkOverlap } from "#tools/lab/grade/concurrency-check.ts";
import { Findings } from "#tools/lab/grade/findings.ts";
import { Probe } from "#tools/lab/grade/probe.ts";
import { runningSystem } from "#tools/lab/grade/system.ts";
import { checkRefusals } from "#tools/lab/grade/write-checks.ts";
import { HOST } from "../support/processes/free-port.ts";
import { type Behavior, startServers } from "./bad-servers.ts";

/** Runs a check after one healthy write, at the full quorum. */
async function findingsOf(check: (probe: Probe) => Promise<void>, delay: number, behave: Behavior) {
  using servers = startServers(behave);
  await using undo = new AsyncDisposableStack();
  const [leader = "", ...followers] = servers.ports.map((port) => `${HOST}:${port}`);
  const nodes = { leader, followers: followers.join(), quorum: followers.length };
  const options = { ...nodes, delay, timeout: 30_000, wait: 0, playground: "" };
  const context = { options, findings: new Findings(), signal: new AbortController().signal, undo };
  const probe = new Probe(runningSystem(context), context);
  Object.assign(probe.routes, {
    write: 'PUT /kv/{key} {"value":"{value}"}',
    read: "GET /kv/{key}",
  });
  probe.quorum = nodes.quorum;
  await probe.healthyWrite();
  await check(probe);
  return context.findings;
}

describe.concurrent("a burst of writes", () => {
  test("passes `concurrency` if they overlap", async () => {
    const findings = await findingsOf(checkOverlap, 2_000, async ({ serve }) => {
      await Bun.sleep(1_000);
      return serve();
    });
    expect(findings.resultOf("concurrency")).toBe("pass");
  });

  test("decides nothing if they take turns", async () => {
    let turn = Promise.resolve();
    const findings = await findingsOf(checkOverlap, 100, async ({ serve }) => {
      turn = turn.then(() => Bun.sleep(100));
      await turn;
      return serve();
    });
    expect(findings.resultOf("concurrency")).toBeUndefined();
  });
});

test.concurrent("refusals during stalls leave `writes` undecided", async () => {
  const findings = await findingsOf(checkRefusals, 100, async ({ request, writes, serve }) => {
    if (request.method === "PUT") return writes > 0 ? new Response(null, { status: 503 }) : serve();
    await Bun.sleep(110);
    return serve();
  });
  expect(findings.resultOf("writes")).toBe("undecided");
  expect(findings.summaryOf("writes")).toContain("the machine stalled");
});
