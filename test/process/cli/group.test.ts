/** The client commands against a group of real nodes. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { expectExit, REFUSED } from "../../support/checks/expect-outcome.ts";
import { freePort } from "../../support/processes/free-port.ts";
import { runKvnode, waitUntilReady } from "../../support/processes/kvnode-process.ts";
import { type Group, startGroup } from "../../support/processes/leader-group.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";

describe("the commands with a group of three", () => {
  let group: Group;
  let leader: string;
  let follower: string;

  const run = (args: readonly string[], stdin?: string | Buffer) =>
    runKvnode(args, { env: { KVNODE_URL: leader }, ...(stdin === undefined ? {} : { stdin }) });

  beforeAll(async () => {
    group = await startGroup({ followers: 2, env: { WRITE_QUORUM: "2" } });
    leader = group.leader.url;
    follower = group.followers[0]!.url;
  });

  afterAll(() => group.stop());

  test("write, read and remove a key", async () => {
    const put = await run(["put", "greeting", "hello"]);
    expect(put).toMatchObject({ code: 0, stderr: "" });
    expect(put.stdout).toMatch(/^greeting = "hello" {2}version \d+\.\d+, confirmed by 2 followers/);
    expect(await run(["get", "greeting"])).toEqual({ code: 0, stdout: '"hello"\n', stderr: "" });
    expect(await run(["get", "greeting", "--raw"])).toMatchObject({ stdout: "hello\n" });
    expect(await run(["delete", "greeting"])).toMatchObject({ code: 0 });
    const gone = await run(["get", "greeting"]);
    expect(gone).toMatchObject({ code: 1, stdout: "" });
    expect(gone.stderr).toBe(`kvnode: There is no key greeting at ${leader}.\n`);
    expect(await run(["delete", "greeting"])).toMatchObject({ code: 1 });
  });

  test.each([
    ["a/b"],
    ["a/../b"],
    ["."],
    [".."],
    ["100% %2F"],
    ["emoji 😀"],
    ["?q=1#f"],
    ["-dash"],
  ])("the key %p round-trips unchanged", async (key) => {
    expect(await run(["put", "--json", "--", key, "7"])).toMatchObject({ code: 0 });
    const { stdout } = await run(["get", "--json", "--", key]);
    expect(JSON.parse(stdout)).toMatchObject({ key, value: 7 });
  });

  test("a value keeps its exact digits, also when read from standard input", async () => {
    const value = '{"price":1.10,"b":1,"1":2.50}';
    await run(["put", "exact", "-"], `${value}\n`);
    expect(await run(["get", "exact"])).toMatchObject({ stdout: `${value}\n` });
    const { stdout } = await run(["list", "--prefix", "exact", "--json"]);
    expect(stdout).toContain(`"value":${value}`);
  });

  test("a file is decoded according to its byte-order mark", async () => {
    const text = '\ufeff{"city":"Zürich"}\r\n';
    for (const bytes of [Buffer.from(text), Buffer.from(text, "utf16le")]) {
      await run(["put", "file", "-"], bytes);
      expect(await run(["get", "file"])).toMatchObject({ stdout: '{"city":"Zürich"}\n' });
    }
  });

  test("a write to a follower is redirected to the leader once, with a note", async () => {
    const put = await run(["put", "via", "1", "--node", follower]);
    expect(put.code).toBe(0);
    expect(put.stderr).toBe(`${follower} is a follower; writing to its leader ${leader}.\n`);
    const quiet = await run(["put", "via", "2", "--node", follower, "--json"]);
    expect(quiet).toMatchObject({ code: 0, stderr: "" });
    expect(JSON.parse(quiet.stdout)).toMatchObject({ key: "via", acks: 2, required: 2 });
    expect(await run(["get", "via", "--level", "linearizable", "--node", follower])).toMatchObject({
      stdout: "2\n",
    });
  });

  test("list returns keys in order, in pages or all at once", async () => {
    for (const key of ["page/c", "page/a", "page/b"]) await run(["put", key, "1"]);
    const first = await run(["list", "--prefix", "page/", "--limit", "2"]);
    expect(first.stdout).toMatch(/^KEY +VERSION +VALUE\npage\/a .*\npage\/b .*\n$/);
    expect(first.stderr).toBe("2 keys; more: --after page/b or --all\n");
    const rest = await run(["list", "--prefix", "page/", "--after", "page/b"]);
    expect(rest.stdout).toContain("page/c");
    const all = await run(["list", "--prefix", "page/", "--limit", "2", "--all", "--json"]);
    const { items, next } = JSON.parse(all.stdout);
    expect(items.map(({ key }: { key: string }) => key)).toEqual(["page/a", "page/b", "page/c"]);
    expect(next).toBeNull();
  });

  test("usage ends a prefix at a slash or a colon, unless it is given a delimiter", async () => {
    for (const key of ["u/report:1", "u/report:2/a", "u/doc/a:1"]) await run(["put", key, "1"]);
    const prefixes = async (...flags: string[]) => {
      const { stdout } = await run(["usage", "--prefix", "u/", "--json", ...flags]);
      return JSON.parse(stdout).prefixes.map(({ prefix }: { prefix: string }) => prefix);
    };
    expect(await prefixes()).toEqual(["u/report:", "u/doc/"]);
    expect(await prefixes("--delimiter", "/")).toEqual(["u/report:2/", "u/doc/"]);
  });

  test("a value that cannot be stored exactly is a usage error", async () => {
    expectExit(await run(["put", "id", "12345678901234567890"]), 2, REFUSED);
  });

  test("status shows every node, whichever node is queried", async () => {
    for (const node of [leader, follower]) {
      const { code, stdout } = await run(["status", "--node", node, "--json"]);
      expect(code).toBe(0);
      const { nodes } = JSON.parse(stdout);
      expect(nodes.map(({ role }: { role: string }) => role)).toEqual([
        "leader",
        "follower",
        "follower",
      ]);
    }
    const table = await run(["status"]);
    expect(table.stdout).toContain("write quorum 2 of 2");
    expect(table.stdout).toMatch(/follower2 +http:\/\/\S+ +follower .*synced/);
  });

  test("check reports that all nodes are equal", async () => {
    const { code, stdout } = await run(["check"]);
    expect(code).toBe(0);
    expect(stdout).toMatch(/All 3 nodes are equal: \d+ keys\.\n$/);
  });

  test("check lists the extra keys on a follower", async () => {
    const body = '{"key":"by hand","value":1,"version":1}';
    const headers = { "content-type": "application/json" };
    const reply = await fetch(`${follower}/replicate`, { method: "POST", headers, body });
    expect(reply.status).toBe(200);
    const textOutput = await run(["check", "--wait", "0s"]);
    expect(textOutput.code).toBe(1);
    expect(textOutput.stdout).toContain("follower1 extra: by hand\n");
    expect(textOutput.stderr).toBe("kvnode: The nodes differ.\n");
    const { stdout } = await run(["check", "--wait", "0s", "--json"]);
    const { equal, nodes } = JSON.parse(stdout);
    expect(equal).toBe(false);
    expect(nodes[1]).toMatchObject({ missing: [], extra: ["by hand"], stale: [] });
    // The leader's entry overrides the manual one, so the nodes become equal again.
    await run(["put", "by hand", "2"]);
    expect(await run(["check"])).toMatchObject({ code: 0 });
  });

  test("health checks the given node, or else the one on PORT, even if quoted", async () => {
    expect(await run(["health"])).toMatchObject({ code: 0, stdout: `${leader} is healthy\n` });
    const env = { PORT: `"${new URL(follower).port}"`, HOST: '"127.0.0.1"', KVNODE_URL: "" };
    expect(await runKvnode(["health", "--ready"], { env })).toMatchObject({
      code: 0,
      stdout: `${follower} is ready\n`,
    });
    expectExit(await runKvnode(["health"], { env: { PORT: String(freePort()) } }), 1, REFUSED);
  });

  test("writes are refused while a follower is down, and status and check show why", async () => {
    const [gone] = group.followers;
    await gone!.stop("SIGKILL");
    const put = await waitUntil(
      async () => {
        const tried = await run(["put", "late", "1", "--timeout", "5s"]);
        return tried.code === 1 ? tried : undefined;
      },
      { what: "the write to be refused" },
    );
    expect(put.stderr).toMatch(REFUSED);
    const waiting = run(["health", "--ready", "--wait", "1m", "--node", `${leader},${gone!.url}`]);
    const table = await run(["status"]);
    expect(table.code).toBe(0);
    expect(table.stdout).toMatch(/follower1 .*unreachable/);
    expectExit(await run(["check", "--wait", "0s"]), 3, "follower1");
    expect(await run(["health", "--ready"])).toMatchObject({ code: 1 });
    expectExit(await run(["health", "--ready", "--wait", "200ms"]), 1, "is not ready");

    const again = group.nodes.restart(gone!.id);
    group.followers[0] = again;
    await waitUntilReady(again);
    const stdout = `${leader} is ready\n${again.url} is ready\n`;
    expect(await waiting).toMatchObject({ code: 0, stdout });
    expect(await run(["check"])).toMatchObject({ code: 0 });
  });
});
