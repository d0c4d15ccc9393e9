/** A failure that depends on a setting counts only with proof that the setting took effect. */
import { describe, expect, test } from "bun:test";
import { startNodes } from "#tools/lab/grade/discovery.ts";
import { checkQuorum } from "#tools/lab/grade/fault-checks.ts";
import { Findings } from "#tools/lab/grade/findings.ts";
import { doubtAboutDelay } from "#tools/lab/grade/latency.ts";
import { Probe } from "#tools/lab/grade/probe.ts";
import { QuorumSetting } from "#tools/lab/grade/quorum-setting.ts";
import type { System } from "#tools/lab/grade/system.ts";
import { hang, startServers } from "./bad-servers.ts";
import { urlOf } from "./running.ts";

/** How many running followers the leader needs, given the quorum that the grader has set. */
type Needs = (quorum: number) => number;

function labWith(needs: Needs, changes: Partial<System> = {}, timeLimit = 600_000) {
  const stopped = new Set<string>();
  let needed = 0;
  const servers = startServers(({ request, serve }) => {
    if (stopped.has(new URL(request.url).origin)) return hang();
    const isRefused = request.method === "PUT" && followers.length - stopped.size < needed;
    return isRefused ? new Response(null, { status: 503 }) : serve();
  });
  const nodes = servers.ports.map((port) => ({ id: `node${port}`, address: urlOf(port) }));
  const followers: System["followers"] = nodes.slice(1);
  const system: System = {
    leader: nodes[0]!,
    followers,
    quorums: [3],
    faults: ["freeze", "kill"],
    delayMs: 100,
    quorumVariable: "WRITE_QUORUM",
    async start(quorum) {
      needed = needs(quorum);
    },
    async act({ address }, action) {
      if (action === "freeze" || action === "kill") stopped.add(address);
      else stopped.delete(address);
    },
    ...changes,
  };
  const routes = { write: 'PUT /kv/{key} {"value":"{value}"}', read: "GET /kv/{key}" };
  const options = { ...routes, timeout: 30_000, wait: 0, timeLimit, playground: "" };
  const { signal } = new AbortController();
  const context = { options, findings: new Findings(), signal, undo: new AsyncDisposableStack() };
  return { ...servers, probe: new Probe(system, context) };
}

/** The result and summary of `quorum`, for a leader that seems to need too few followers. */
async function gradeQuorum(needs: Needs, changes?: Partial<System>): Promise<string> {
  using lab = labWith(needs, changes);
  const { probe } = lab;
  const setting = new QuorumSetting(probe);
  await startNodes(probe, 3);
  await checkQuorum(probe);
  await setting.afterRound();
  await setting.withdrawUnproven();
  return `${probe.findings.resultOf("quorum")}: ${probe.findings.summaryOf("quorum")}`;
}

describe.concurrent("the grader", () => {
  test.each([
    ["Changing WRITE_QUORUM did not", {}],
    ["No variable for it", { quorumVariable: undefined }],
    ["in --restart did not", { statedQuorum: 2 }],
  ])("accuses no leader that has kept its own quorum: %s", async (reason, changes) => {
    expect(await gradeQuorum(() => 2, changes)).toMatch(new RegExp(`^undecided: .*${reason}`));
  });

  test("finds a leader that counts itself", async () => {
    expect(await gradeQuorum((quorum) => quorum - 1)).toStartWith("fail: At quorum 3");
  });

  test("finds a leader that needs no follower, whatever the setting", async () => {
    expect(await gradeQuorum(() => 0)).toMatch(/^fail: .*with all followers paused/);
  });

  test("trusts the quorum that the user states for a running system", async () => {
    expect(await gradeQuorum(() => 2, { statedQuorum: 3 })).toStartWith("fail: At quorum 3");
  });

  test("asks for the variable if no candidate has an effect", async () => {
    using lab = labWith(() => 3, { quorumVariables: ["MAX_QUORUM", "MIN_ACKS"] });
    const error = await new QuorumSetting(lab.probe).chooseVariable().catch(String);
    expect(error).toMatch(/MAX_QUORUM or MIN_ACKS did not .* Give --quorum-variable NAME/);
  });

  test("does not count a start toward the time limit", async () => {
    async function start(_: number, signal: AbortSignal): Promise<void> {
      await Bun.sleep(50);
      throw new Error(signal.aborted ? "out of time" : "in time");
    }
    using lab = labWith(() => 3, { start }, 10);
    expect(await startNodes(lab.probe, 3).catch(String)).toBe("Error: in time");
  });

  test.each([
    [[2, 3, 900], true],
    [[90, 160, 900], false],
    [[400, 1_500, 1_900], true],
  ])("doubts a delay of 0–300 ms after writes of %j ms: %p", (writesMs, hasDoubt) => {
    using lab = labWith(() => 3, { delayMs: 300 });
    lab.probe.quorum = 3;
    lab.probe.healthyWritesMs = [...writesMs];
    expect(doubtAboutDelay(lab.probe) !== undefined).toBe(hasDoubt);
  });
});
