/** `kvnode cluster --redis-port`. */
import { expect, test } from "bun:test";
import { planAutoFailover, planGroup, planPartitioned } from "../../src/lab/cluster/plan.ts";
import { refuseTakenPorts } from "../../src/lab/cluster/ports.ts";
import { freePort, freePorts } from "../support/free-port.ts";
import { startKvnode } from "../support/kvnode-process.ts";
import { Wire } from "./wire.ts";

const host = "127.0.0.1";

function plannedPorts(flags: Record<string, string>) {
  const options = { host, port: 5000, flags, environment: { REDIS_PORT: "7000" } };
  const kinds = [
    planGroup(options, 1),
    planPartitioned(options, 2, "c"),
    planAutoFailover(options),
  ];
  return kinds.map(({ nodes }) => nodes.map((node) => node.env.REDIS_PORT ?? "-").join(" "));
}

test("every kind of cluster numbers ports up from the flag, and ignores the environment", () => {
  expect(plannedPorts({ REDIS_PORT: "11" })).toEqual(["11 12", "- 11 12", "11 12 13 14 15 16"]);
  expect(plannedPorts({})).toEqual(["- -", "- - -", "- - - - - -"]);
});

test("ports that overlap, are in use or are out of range are rejected", () => {
  using taken = Bun.listen({ hostname: host, port: freePort(), socket: { data() {} } });
  const port = freePort();
  expect(() => refuseTakenPorts([{ port, redisPort: port }], host)).toThrow("further apart");
  expect(() => refuseTakenPorts([{ port, redisPort: taken.port }], host)).toThrow("--redis-port");
  expect(() => plannedPorts({ REDIS_PORT: "65535" })).toThrow("range 1 to 65535");
});

test("the table shows the ports, and the fault page does not use them", async () => {
  const [port, , first = 0, second = 0] = freePorts(5);
  const line = `cluster --followers 1 --port ${port} --redis-port ${first}`;
  const cluster = startKvnode(line.split(" "));
  try {
    await cluster.untilPrinted("Ctrl-C");
    expect(cluster.stdout()).toMatch(new RegExp(`REDIS.*\n.* ${first}.*\n.* ${second}`));
    for (const [index, redisPort] of [first, second].entries()) {
      using wire = new Wire(redisPort);
      expect(await wire.ask("INCR visits")).toBe(`:${index + 1}\r\n`);
    }
  } finally {
    await cluster.stop();
  }
});
