/** The `cluster-announce-*` directives. No test connects to the addresses that it announces. */
import { expect, test } from "bun:test";
import { refusalOf, start } from "../../support/processes/beside-files.ts";
import { freePort, freePorts, HOST } from "../../support/processes/free-port.ts";
import { hasReference, REFERENCES } from "../../support/processes/references.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { redisNodes } from "../nodes.ts";
import { Wire } from "../wire.ts";

const { nodes, directory } = redisNodes();
const env = { KVNODE_REDIS_DISCOVERY: "cluster" };
const IP = "--cluster-announce-ip 192.0.2.1";
const NAME = "--cluster-announce-hostname db.example";
const PORT = "--cluster-announce-port 7001";

/** The parts of the three descriptions that say where the only node is. */
async function addressesAt(port: number) {
  using wire = new Wire(port);
  const [slots, shards, all] = await wire.oneByOne([
    "CLUSTER SLOTS",
    "CLUSTER SHARDS",
    "CLUSTER NODES",
  ]);
  return [
    slots?.replace(/\w{40}/, "ID"),
    shards?.match(/\$4\r\nport.*role/s)?.[0],
    // Redis lists more fields after the hostname, and has a bus port.
    all?.match(/ (\S+)@\d+(,[\w.]+)?/)?.slice(1),
  ];
}

test
  .if(hasReference())
  .each([
    `${IP} ${PORT} --cluster-announce-bus-port 7002`,
    `${IP} ${PORT} ${NAME}`,
    `${IP} ${PORT} ${NAME} --cluster-preferred-endpoint-type hostname`,
    `${PORT} --cluster-announce-ip 2001:db8::1`,
  ])("%s has the same effect as in Redis", async (line) => {
  const flags = line.split(" ");
  const asCluster = ["--cluster-enabled", "yes", "--cluster-port", `${freePort()}`];
  await using redis = await start(directory(), [...flags, ...asCluster], REFERENCES["Redis 7.4"]);
  await redis.ask("CLUSTER ADDSLOTSRANGE 0 16383");
  await using node = await start(directory(), flags, { env });
  expect(await addressesAt(node.port)).toEqual(await addressesAt(redis.port));
});

test("a follower redirects each client to the owner's announced port of its kind", async () => {
  const { TLS_CERT, TLS_KEY, TLS_CA } = nodes.credentials.tls;
  const [ports, tlsPorts] = [freePorts(2), freePorts(2)];
  const KVNODE_MEMBERS = ports.map((port) => `${HOST}:${port}`).join();
  await using open = new AsyncDisposableStack();
  const member = async (at: number, announces: string) => {
    const tls = `--tls-port ${tlsPorts[at]} --tls-cert-file ${TLS_CERT} --tls-key-file ${TLS_KEY}`;
    const flags = `${tls} --tls-ca-cert-file ${TLS_CA} --tls-auth-clients no ${announces}`.split(
      " ",
    );
    const own = { KVNODE_PORT: `${ports[at]}`, KVNODE_FAILOVER_TIMEOUT: "60s", KVNODE_MEMBERS };
    return open.use(await start(directory(), flags, { env: { ...env, ...own } }));
  };
  const ofValkey = "--cluster-announce-client-ipv4 192.0.2.2 --cluster-announce-client-port 7002";
  const [, follower] = await Promise.all([
    member(0, `${IP} ${PORT} ${NAME} ${ofValkey} --cluster-announce-tls-port 7003`),
    member(1, IP),
  ]);
  using plain = new Wire(follower.port);
  using secure = new Wire(tlsPorts[1] as number, { ca: nodes.credentials.authority.cert });
  await waitUntil(async () => (await plain.ask("GET a")).startsWith("-MOVED"));
  expect(await plain.ask("GET a")).toBe("-MOVED 15495 192.0.2.2:7002\r\n");
  expect(await secure.ask("GET a")).toBe("-MOVED 15495 192.0.2.2:7003\r\n");
  const listed = await secure.ask("CLUSTER NODES");
  expect(listed).toContain(" 192.0.2.2:7003@0,db.example master");
  expect(listed).toContain(` 192.0.2.1:${tlsPorts[1]}@0 myself`);
});

test("KVNODE_REDIS_ADDRESS wins, and the log says that the directives have no effect", async () => {
  const own = { ...env, KVNODE_REDIS_ADDRESS: "db.example:7005" };
  await using node = await start(directory(), PORT.split(" "), { env: own });
  expect(await node.ask("CLUSTER NODES")).toContain(" db.example:7005@0 ");
  expect(node.stdout() + node.stderr()).toContain("no effect: cluster-announce-port");
  await expect(node.ask("CONFIG SET cluster-announce-port 1")).rejects.toThrow("node starts");
});

test.each([
  ["--cluster-announce-ip db:7001", "without a port"],
  ["--cluster-announce-ip 0.0.0.0", "at which clients reach"],
  ["--cluster-announce-port 70000", "from 0 to 65535"],
  ["--cluster-preferred-endpoint-type name", "hostname"],
])("%s is refused", async (line, advice) => {
  expect(await refusalOf(directory(), line.split(" "), env)).toContain(advice);
});
