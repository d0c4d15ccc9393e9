/** How `kvnode promote` and commands that follow a leader handle each kind of response. */
import { describe, expect, test } from "bun:test";
import { expectExit } from "../support/checks/expect-outcome.ts";
import { freePort } from "../support/processes/free-port.ts";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { startGroup } from "../support/processes/leader-group.ts";
import { startScriptedNode, statusOf } from "../support/stand-ins/scripted-node.ts";

const promote = (url: string, ...args: string[]) => runKvnode(["promote", "--node", url, ...args]);

describe("kvnode promote", () => {
  test("reports that the node is already the leader, also as JSON", async () => {
    await using group = await startGroup({ followers: 1 });
    const { url } = group.leader;
    const status = await fetch(`${url}/status`);
    const { epoch } = (await status.json()) as { epoch: number };
    expect(await promote(url)).toEqual({
      code: 0,
      stdout: `leader (${url}) is the leader in epoch ${epoch}.\n`,
      stderr: "",
    });
    const { stdout } = await promote(url, "--json");
    const ready = { ready: true, reason: null };
    const leads = { node: "leader", role: "leader", epoch, leader: url };
    expect(JSON.parse(stdout)).toEqual({ ...leads, ...ready });
  });

  test("prints the node's error if promotion is unsafe, also as JSON", async () => {
    const missing = ["http://a:5000", "http://b:5000"];
    const error = { error: "unsafe", message: "Start a.", outcome: "refused", missing };
    const node = startScriptedNode(() => Response.json(error, { status: 409 }));
    const { code, stdout, stderr } = await promote(node.url);
    expect({ code, stdout, stderr }).toEqual({ code: 1, stdout: "", stderr: "kvnode: Start a.\n" });
    const json = await promote(node.url, "--json");
    expect(json.code).toBe(1);
    expect(JSON.parse(json.stdout)).toEqual(error);
  });

  test("polls the node until it is leader if the response is lost", async () => {
    let asked = 0;
    using listener = Bun.listen({
      hostname: "127.0.0.1",
      port: freePort(),
      socket: {
        data(socket, bytes) {
          // The response to the promotion is lost, and the election takes a while longer.
          if (bytes.toString().startsWith("POST")) return void socket.end();
          asked += 1;
          const role = asked < 3 ? "candidate" : "leader";
          const body = JSON.stringify(
            statusOf({ node: "n", role, epoch: 2, leader: "http://n:1" }),
          );
          socket.end(
            `HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
          );
        },
      },
    });
    const { code, stdout } = await promote(`127.0.0.1:${listener.port}`);
    expect({ code, stdout }).toEqual({
      code: 0,
      stdout: "n (http://n:1) is the leader in epoch 2.\n",
    });
    // The last request checks whether the node accepts writes.
    expect(asked).toBe(4);
  });

  test("times out and reports that the outcome is unknown", async () => {
    using listener = Bun.listen({ hostname: "127.0.0.1", port: freePort(), socket: { data() {} } });
    const finished = await promote(`127.0.0.1:${listener.port}`, "--timeout", "300ms");
    expectExit(finished, 4, "may still be trying: see kvnode status");
  });
});

describe("a command that is redirected from one leader to the next", () => {
  const notLeader = (leader: string) =>
    Response.json(
      { error: "not_leader", message: "Another one leads.", outcome: "refused", leader },
      { status: 403 },
    );

  test("follows the redirects to the last leader", async () => {
    await using group = await startGroup({ followers: 0 });
    const second = startScriptedNode(() => notLeader(group.leader.url));
    const first = startScriptedNode(() => notLeader(second.url));
    const put = await runKvnode(["put", "a", "1", "--node", first.url]);
    expect(put.code).toBe(0);
    expect(put.stderr).toBe(
      `${first.url} is a follower; writing to its leader ${second.url}.\n` +
        `${second.url} is a follower; writing to its leader ${group.leader.url}.\n`,
    );
    const args = ["get", "a", "--level", "linearizable", "--node", first.url];
    expect(await runKvnode(args)).toMatchObject({ code: 0, stdout: "1\n" });
  });

  test("stops if the redirects form a loop", async () => {
    const urls: string[] = [];
    const nodes = [0, 1].map((index) => startScriptedNode(() => notLeader(urls[1 - index] ?? "")));
    urls.push(...nodes.map(({ url }) => url));
    const finished = await runKvnode(["delete", "a", "--node", urls[0] ?? "", "--json"]);
    expectExit(finished, 1, "Another one leads.");
    expect(nodes.flatMap(({ asked }) => asked)).toHaveLength(6);
  });
});
