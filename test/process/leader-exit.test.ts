/** What happens to a group of real nodes when its leader stops. */
import { describe, expect, test } from "bun:test";
import { RULES_HOLD } from "#tools/cli/parent.ts";
import { expectAnswer } from "../support/checks/expect-outcome.ts";
import { call } from "../support/http/call.ts";
import { untilBody } from "../support/http/until-answer.ts";
import { type GroupNode, LINK_FAULTS } from "../support/processes/kvnode-process.ts";
import { startGroup } from "../support/processes/leader-group.ts";
import { PATIENT } from "../support/processes/nodes.ts";

describe("a leader that receives SIGTERM", () => {
  test("completes its pending writes, then exits with 0", async () => {
    const env = { ...PATIENT, ...LINK_FAULTS, WRITE_QUORUM: "2" };
    await using group = await startGroup({ followers: 2, env });
    // No write can complete before the leader has begun to stop.
    const held = { cut: true, delayMs: 0 };
    const ports = group.followers.map((follower) => Number(follower.env.PORT));
    group.leader.setLinkRules(ports.map((port) => ({ ...held, port, back: held })));
    await group.leader.untilPrinted(RULES_HOLD);
    const writes = Array.from({ length: 5 }, (_, key) =>
      call("PUT", `${group.leader.url}/kv/${key}`, { value: key }),
    );
    await untilBody(`${group.leader.url}/status`, ({ keys }) => keys === 5);
    group.leader.kill("SIGTERM");
    await group.leader.untilPrinted('"node.stopping"');
    group.leader.setLinkRules([]);
    const answers = await Promise.all(writes);
    expect(answers.map(({ status }) => status)).toEqual([200, 200, 200, 200, 200]);
    expect((await group.leader.finished).code).toBe(0);
  });

  test("reports a write that cannot complete as indeterminate, before its timeout", async () => {
    const env = { WRITE_QUORUM: "1", REPLICATION_TIMEOUT: "600s" };
    await using group = await startGroup({ followers: 1, env });
    const [follower] = group.followers as [GroupNode];
    follower.kill("SIGSTOP");
    const write = call("PUT", `${group.leader.url}/kv/a`, { value: 1 });
    await untilBody(`${group.leader.url}/status`, ({ keys }) => keys === 1);
    group.leader.kill("SIGTERM");
    expectAnswer(await write, 504, { error: "quorum_unreachable", outcome: "indeterminate" });
    expect((await group.leader.finished).code).toBe(0);
    follower.kill("SIGCONT");
  });
});
