/** The users of `kvnode redis-server` while their group is upgraded from release 0.8. */
import { expect, test } from "bun:test";
import { OK, Wire } from "../redis/wire.ts";
import { type Server, start } from "../support/processes/beside-files.ts";
import { freePort, HOST } from "../support/processes/free-port.ts";
import { KVNODE_COMMAND } from "../support/processes/kvnode-process.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { commandOf, useReleases } from "./releases.ts";

const OLD_USERS = "--user reader on >reader ~* &* +@read";
const USERS = `${OLD_USERS} --user app on >app ~app:* +@all -del`;
const script = (line: string) => [
  "EVAL",
  "return redis.pcall(unpack(ARGV))",
  "0",
  ...line.split(" "),
];

const newDirectory = temporaryDirectories(FAST_ROOT);

async function dialAs(user: string, { port }: Server): Promise<Wire> {
  const wire = new Wire(port);
  expect(await wire.ask(`AUTH ${user} ${user}`)).toBe(OK);
  return wire;
}

/** A leader and its follower, each of which can be started with either release. */
function pairOf() {
  const ports = { leader: freePort(), follower: freePort() };
  const directories = { leader: newDirectory(), follower: newDirectory() };
  const get = (role: keyof typeof ports, path: string, user = "") =>
    fetch(`http://${HOST}:${ports[role]}${path}`, { headers: { authorization: `Bearer ${user}` } });
  return {
    get,
    untilReady: () =>
      waitUntil(
        async () => (await get("leader", "/ready")).ok && (await get("follower", "/ready")).ok,
      ),
    start(role: keyof typeof ports, isOld: boolean) {
      const env = {
        KVNODE_PORT: `${ports[role]}`,
        KVNODE_NODE_ID: role,
        KVNODE_ADDRESS: `${HOST}:${ports[role]}`,
        ...(role === "leader" && { KVNODE_FOLLOWERS: `${HOST}:${ports.follower}` }),
        KVNODE_ROLE: role,
        KVNODE_WRITE_QUORUM: "1",
        KVNODE_PEER_SECRET: "a secret that only this test uses",
      };
      const command = isOld ? commandOf("0.8") : KVNODE_COMMAND;
      return start(directories[role], (isOld ? OLD_USERS : USERS).split(" "), { env, command });
    },
  };
}

test.if(useReleases(["0.8"])).each([
  ["leader", "follower"],
  ["follower", "leader"],
] as const)("users keep their roles until the %s of 0.8 is upgraded", async (last, first) => {
  const pair = pairOf();
  await using old = await pair.start(last, true);
  await using node = await pair.start(first, false);
  await pair.untilReady();
  using app = await dialAs("app", node);
  using reader = await dialAs("reader", node);
  using subscriber = await dialAs("reader", node);
  expect(await app.ask("HSET app:a f 1")).toBe(":1\r\n");
  expect(await app.ask("DEL app:a")).toStartWith("-NOPERM ");
  expect(await app.ask(script("DEL app:a"))).toContain("upgrade them to kvnode");
  expect(await reader.ask(script("HLEN app:a"))).toBe(":1\r\n");
  expect(await reader.ask(script("DEL app:a"))).toStartWith("-NOPERM ");
  expect(await subscriber.ask("SUBSCRIBE news")).toStartWith("*3");
  expect((await pair.get(first, "/status", "reader")).status).toBe(200);

  await old.stop();
  await using upgraded = await pair.start(last, false);
  for (const one of [node, upgraded])
    await one.until(() => one.stdout().includes("upgrade.complete"));
  await pair.untilReady();
  expect(await subscriber.rest()).toBe("");
  expect(await reader.ask("PING")).toStartWith("-NOPERM ");
  expect((await pair.get(first, "/status", "reader")).status).toBe(403);
  using forwarded = await dialAs("app", first === "follower" ? node : upgraded);
  for (const line of ["DEL app:a", "GET other", "PUBLISH app:news 1"]) {
    expect(await forwarded.ask(script(line))).toStartWith("-ERR ACL failure in script: ");
  }
  expect(await forwarded.ask(script("HINCRBY app:a f 1"))).toBe(":2\r\n");
});
