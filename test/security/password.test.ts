/** REQUIREPASS on real nodes: Redis clients, HTTP clients, other nodes and the commands. */
import { expect, test } from "bun:test";
import { ask, OK } from "../redis/wire.ts";
import { Credentials } from "../support/processes/credentials.ts";
import { freePort, freePorts } from "../support/processes/free-port.ts";
import { runKvnode, startKvnode } from "../support/processes/kvnode-process.ts";
import { Nodes } from "../support/processes/nodes.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const credentials = new Credentials(temporaryDirectories()());
const { PEER_SECRET } = credentials.access;
const REQUIREPASS = "plum";

test("a single node admits only clients with the password, and no other node", async () => {
  await using nodes = new Nodes(credentials);
  const port = freePort();
  const node = nodes.start({ REQUIREPASS, REDIS_PORT: `${port}` });
  await nodes.ready(node);
  const refused = await ask(port, "GET a", "AUTH wrong", "AUTH other plum");
  expect(refused.map((reply) => reply.split(" ")[0])).toEqual([
    "-NOAUTH",
    "-WRONGPASS",
    "-WRONGPASS",
  ]);
  expect(await ask(port, "AUTH plum", "AUTH default plum", "SET a 1")).toEqual([OK, OK, OK]);
  const statusOf = async (call: string, password?: string) => {
    const headers = password ? { authorization: `Bearer ${password}` } : {};
    return (await nodes.ask(node, call, { headers })).status;
  };
  expect(await statusOf("GET /kv/a")).toBe(401);
  expect(await statusOf("GET /kv/a", "wrong")).toBe(401);
  expect(await statusOf("GET /kv/a", REQUIREPASS)).toBe(200);
  expect(await statusOf("GET /peer", REQUIREPASS)).toBe(401);
  expect((await node.stop()).stdout).not.toContain(REQUIREPASS);
});

test("members with different passwords form a group, and commands use the variable", async () => {
  await using nodes = new Nodes(credentials);
  const passwords = [REQUIREPASS, 'a "new", longer: pässword #2', REQUIREPASS];
  const [leader, changed] = await nodes.group((at) => ({
    PEER_SECRET,
    REQUIREPASS: `${passwords[at]}`,
  }));
  const run = (line: string, env: Readonly<Record<string, string>>) =>
    runKvnode(line.split(" "), { env: { ...env, KVNODE_URL: changed.url } });
  const ends = await Promise.all([
    runKvnode(["health", "--ready"], { env: changed.env }),
    run("put a 1", changed.env),
    run("member list", changed.env),
    run("get a", {}),
    run("get a", leader.env),
    run("get a", { ...changed.env, KVNODE_TOKEN: "other" }),
  ]);
  expect(ends.map(({ code }) => code)).toEqual([0, 0, 0, 1, 1, 1]);
  for (const { stderr } of ends.slice(3)) expect(stderr).toContain("REQUIREPASS");
});

test("kvnode cluster gives its nodes the password, and never prints it", async () => {
  const [port] = freePorts(3);
  const env = { REQUIREPASS, PEER_SECRET };
  const cluster = startKvnode(`cluster --followers 1 --port ${port}`.split(" "), { env });
  await using _ = { [Symbol.asyncDispose]: async () => void (await cluster.stop()) };
  await cluster.untilPrinted("with REQUIREPASS exported");
  expect((await fetch(`http://127.0.0.1:${port}/kv/a`)).status).toBe(401);
  process.kill(Number(/^follower1 +\S+ +(\d+)/m.exec(cluster.stdout())?.[1]), "SIGKILL");
  await cluster.untilPrinted('REQUIREPASS="$REQUIREPASS"');
  expect(cluster.stdout() + cluster.stderr()).not.toContain(REQUIREPASS);
});
