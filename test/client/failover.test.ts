/** The client finds the leader, also after the leader is killed and another node is promoted. */
import { describe, expect, test } from "bun:test";
import { connect } from "#tools/client/connect.ts";
import { errorOf } from "../support/checks/client-error.ts";
import { call } from "../support/http/call.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";
import { placesOf, startHttpWorkers } from "../support/in-process/http-workers.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

describe("a client", () => {
  test("finds the leader from any node's address", async () => {
    await using group = await startHttpGroup({ followers: 2, writeQuorum: 1 });
    for (const { url, port } of group.nodes) {
      const kv = connect(url);
      expect(await kv.put("greeting", port)).toMatchObject({ node: "leader" });
      expect((await connect(`localhost:${port}`).get("greeting"))?.value).toBe(port);
    }
  });

  test("continues after the leader is killed and another node is promoted", async () => {
    await using group = await startHttpGroup({ followers: 2, writeQuorum: 1 });
    const [next, other] = group.followers;
    const kv = connect(group.nodes.map(({ url }) => url));
    const watch = connect(group.leader.url.concat(",", other!.url)).watch({ prefix: "sold" });
    await kv.add("sold");
    expect((await watch.next()).value).toMatchObject({ changes: [{ key: "sold", value: 1 }] });

    await group.leader.stop();
    // These writes wait for a new leader.
    const added = Promise.all(Array.from({ length: 10 }, () => kv.add("sold")));
    const promoted = call("POST", `${next!.url}/admin/promote`);
    expect((await promoted).body).toMatchObject({ role: "leader" });
    const values = (await added).map(({ value }) => value);
    expect(values.toSorted((a, b) => a - b)).toEqual(Array.from({ length: 10 }, (_, at) => at + 2));
    expect((await kv.get("sold"))?.value).toBe(11);

    // The watch resumes at the remaining node.
    let last: unknown;
    await waitUntil(
      async () => {
        const { value } = await watch.next();
        last = value?.changes.at(-1)?.value ?? last;
        return last === 11;
      },
      { what: "the last sum" },
    );
    await watch.return();
  });

  test("reports that no node is reachable", async () => {
    await using group = await startHttpGroup({ followers: 1, writeQuorum: 0 });
    await group.stop();
    const kv = connect([group.leader.url], { timeout: "300ms" });
    const read = await errorOf(kv.get("a"));
    expect(read).toMatchObject({ code: "unreachable", outcome: undefined });
    expect(await errorOf(kv.add("a"))).toMatchObject({ code: "unreachable", outcome: "refused" });
    expect(await errorOf(kv.watch().next())).toMatchObject({ code: "unreachable" });
  });
});

describe("a client of a partitioned cluster", () => {
  test("works with any worker, and continues after one is killed", async () => {
    await using cluster = await startHttpWorkers({ workers: 4, failsFast: true });
    const urls = cluster.workers.map(({ url }) => url);
    for (const url of urls) expect(await connect(url).add("sold")).toMatchObject({ key: "sold" });
    expect((await connect(urls).get("sold"))?.value).toBe(urls.length);

    const { primary } = placesOf(cluster, "sold");
    const others = urls.filter((url) => url !== primary.url);
    await primary.stop();
    const kv = connect([primary.url, ...others], { timeout: "40s" });
    expect((await kv.add("sold")).value).toBe(urls.length + 1);
  });

  test("gets an error for unsupported requests", async () => {
    await using cluster = await startHttpWorkers({ workers: 3 });
    const kv = connect(cluster.workers[0]!.url);
    const apart = { do: Array.from({ length: 20 }, (_, at) => ({ put: `k${at}`, value: at })) };
    expect(await errorOf(kv.batch(apart))).toMatchObject({ code: "many_partitions" });
    const error = await errorOf(connect(cluster.controller.url).add("sold"));
    expect(error.message).toContain("A controller stores no keys");
  });
});
