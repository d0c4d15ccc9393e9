/** A real group's writes, deletes and linearizable reads stay linearizable under faults. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { checkLinearizable } from "#tools/lab/linearizability/check.ts";
import { type Recording, startRecording } from "../linearizability/recorder.ts";
import { call } from "../support/http/call.ts";
import { untilReady } from "../support/http/until-answer.ts";
import { type GroupNode, waitUntilReady } from "../support/processes/kvnode-process.ts";
import { type Group, startGroup } from "../support/processes/leader-group.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

/** The minimum length of a history. The clients continue until all faults have been injected. */
const OPERATIONS = 6_000;
const CLIENTS = { clients: 20, timeoutMs: 5_000 };

describe("a real group's history (N=6, W=3)", () => {
  let group: Group;

  beforeAll(async () => {
    const env = {
      WRITE_QUORUM: "3",
      MIN_DELAY: "0.1ms",
      MAX_DELAY: "5ms",
      REPLICATION_TIMEOUT: "400ms",
      LOG_LEVEL: "warn",
    };
    group = await startGroup({ followers: 5, env });
  });

  afterAll(() => group.stop());

  function follower(number: number): GroupNode {
    return group.followers[number - 1] as GroupNode;
  }

  test("of linearizable reads is linearizable as followers pause, crash and restart", async () => {
    const recording = startRecording({
      ...CLIENTS,
      targetOf: () => group.leader.url,
      operations: Number.POSITIVE_INFINITY,
      keys: ["a", "b", "c", "d/e"],
      random: createSeededRandom(1),
    });
    await progress(recording, OPERATIONS * 0.1);
    follower(1).kill("SIGSTOP");
    await progress(recording, OPERATIONS * 0.25);
    await follower(2).stop("SIGKILL");
    await progress(recording, OPERATIONS * 0.4);
    follower(1).kill("SIGCONT");
    group.followers[1] = group.nodes.restart(follower(2).id);
    await waitUntilReady(follower(2));

    // The quorum is now unreachable for a while, so these writes are indeterminate.
    for (const number of [3, 4, 5]) follower(number).kill("SIGSTOP");
    await waitUntil(() => (recording.statuses.get(504) ?? 0) >= CLIENTS.clients);
    for (const number of [3, 4, 5]) follower(number).kill("SIGCONT");
    await progress(recording, Math.max(OPERATIONS, recording.count + OPERATIONS * 0.1));
    recording.stop();

    const history = await recording.history;
    expect(checkLinearizable(history)).toEqual({ linearizable: true });
    expect(history.filter(({ outcome }) => outcome === "ok").length).toBeGreaterThan(
      history.length * 0.8,
    );
    const unknown = history.filter(({ kind, outcome }) => kind !== "read" && outcome === "unknown");
    expect(unknown).not.toEqual([]);
    expect(recording.statuses.get(500)).toBeUndefined();
  });

  test("of local reads on a follower is not linearizable, and the checker detects it", async () => {
    await untilReady(group.leader.url);
    // Every write is acknowledged before it can reach the follower, so reads there are stale.
    const late = { writeQuorum: 1, minDelay: "50ms", maxDelay: "100ms" };
    expect((await call("PATCH", `${group.leader.url}/config`, late)).status).toBe(200);
    const recording = startRecording({
      ...CLIENTS,
      targetOf: (kind) => (kind === "read" ? follower(5) : group.leader).url,
      level: "local",
      operations: 1_000,
      keys: ["stale"],
      random: createSeededRandom(2),
      label: "local",
    });
    const verdict = checkLinearizable(await recording.history);
    expect(verdict).toMatchObject({ linearizable: false, key: "stale" });
  });
});

function progress(recording: Recording, operations: number): Promise<unknown> {
  return waitUntil(() => recording.count >= operations, {
    what: `${operations} operations`,
    intervalMs: 2,
  });
}
