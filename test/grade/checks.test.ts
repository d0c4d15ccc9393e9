/**
 * Single checks of `kvnode grade`, in the situations that a whole run reaches only by chance. The
 * servers sleep because these checks judge how long replies take.
 */
import { describe, expect, test } from "bun:test";
import { checkOverlap } from "#tools/lab/grade/concurrency-check.ts";
import { type Failure, judge, type Observation } from "#tools/lab/grade/evidence.ts";
import { Findings } from "#tools/lab/grade/findings.ts";
import { checkKeys } from "#tools/lab/grade/keys-check.ts";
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
    await Bun.sleep(500);
    return serve();
  });
  expect(findings.resultOf("writes")).toBe("undecided");
  expect(findings.summaryOf("writes")).toContain("the machine stalled");
});

describe.concurrent("a failure", () => {
  /** No stall of the test's own machine is long enough to explain it. */
  const FAILURE: Failure = { kind: "fail", what: "a copy was lost", proof: [], stallMs: 16_000 };
  const DELICATE: Failure = { ...FAILURE, stallMs: 400 };
  const PASS: Observation = { kind: "pass" };

  /** The last observation repeats. */
  function findingsAfter(seen: Observation[], behave: Behavior = ({ serve }) => serve()) {
    const series = async () => (seen.length > 1 ? seen.shift()! : seen[0]!);
    return findingsOf((probe) => judge(probe, "delivery", series), 100, behave);
  }

  test("counts if it recurs, even after a series that passed", async () => {
    const findings = await findingsAfter([DELICATE, PASS, FAILURE, PASS]);
    expect(findings.resultOf("delivery")).toBe("fail");
  });

  test("counts at once if no stall could explain it", async () => {
    const findings = await findingsAfter([{ ...FAILURE, stallMs: Infinity }, PASS]);
    expect(findings.resultOf("delivery")).toBe("fail");
  });

  test("is only noted if two more series pass", async () => {
    const findings = await findingsAfter([DELICATE, PASS]);
    expect(findings.resultOf("delivery")).toBe("pass");
    expect(findings.notes).toEqual([expect.stringContaining(FAILURE.what)]);
  });

  test("is undecided if further series show nothing", async () => {
    const findings = await findingsAfter([FAILURE, { kind: "unclear" }]);
    expect(findings.resultOf("delivery")).toBe("undecided");
    expect(findings.summaryOf("delivery")).toContain("neither repeated this nor passed");
  });

  test.each([
    ["the leader stalls", true],
    ["followers stall", false],
  ])("is undecided if it recurs while %s, and the grader does not", async (_, atLeader) => {
    const findings = await findingsAfter([DELICATE], async ({ isLeader, serve }) => {
      if (isLeader === atLeader) await Bun.sleep(1_000);
      return serve();
    });
    expect(findings.resultOf("delivery")).toBe("undecided");
    expect(findings.summaryOf("delivery")).toMatch(/a copy was lost.*the machine stalled/);
  });
});

test.concurrent("the evidence of `keys` shows the read of the encoded key", async () => {
  const findings = await findingsOf(checkKeys, 100, ({ request, path, serve }) => {
    const isLost = request.method === "GET" && path.includes("%2F");
    return isLost ? new Response(null, { status: 404 }) : serve();
  });
  const keys = findings.toGrade("").checks.find(({ name }) => name === "keys");
  expect(keys?.evidence.at(-1)).toMatch(/^leader: GET \/kv\/\w+%2Fb\n/);
});
