/** `kvnode check` while clients write without a pause. */
import { expect, test } from "bun:test";
import { times } from "../redis/wire.ts";
import { PATIENT } from "../support/guarded-nodes.ts";
import { runKvnode, startGroup } from "../support/kvnode-process.ts";

const post = (url: string, body: object) =>
  fetch(url, { method: "POST", body: JSON.stringify(body) });

test("check succeeds during writes, and still finds a key that differs", async () => {
  // The delay keeps the followers behind, so the nodes are never in one state at the same time.
  const env = { ...PATIENT, WRITE_QUORUM: "0", MIN_DELAY: "200ms" };
  await using group = await startGroup({ followers: 2, env });
  let isWriting = true;
  const write = async (writer: number) => {
    for (let value = 0; isWriting; value++) {
      await post(`${group.leader.url}/set`, { key: `counter${writer}`, value });
      await Bun.sleep(10);
    }
  };
  const writers = times(2, write);
  const check = (wait: string) => runKvnode(["check", "--wait", wait, "--node", group.leader.url]);
  try {
    expect(await check("30s")).toMatchObject({ code: 0 });
    await post(`${group.followers[0]?.url}/replicate`, { key: "stray", value: 1, version: 1 });
    const differing = await check("0s");
    expect([differing.code, differing.stdout]).toEqual([1, expect.stringContaining("stray")]);
  } finally {
    isWriting = false;
    await Promise.all(writers);
  }
});
