/**
 * Runs the three machines of deploy/compose on one host. Each file is a separate project, and a
 * shared Docker network resolves their names. Only `npm run test:compose` runs it, and it is
 * skipped without Docker.
 */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { join } from "node:path";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { composeOrSkip, MINUTES, run } from "./docker.ts";

const NETWORK = "kvnode-machines-test";
const MACHINES = ["db1", "db2", "db3"];
const PASSWORD = crypto.randomUUID();
const CREDENTIALS = [`REQUIREPASS=${PASSWORD}`, `PEER_SECRET=${crypto.randomUUID()}`];

const program = await composeOrSkip();

/** Runs a Compose command on one machine, which here is a container with the machine's name. */
function onMachine(name: string, ...args: string[]): Promise<string> {
  const files = ["-f", `deploy/compose/${name}.yml`, "-f", join(directory, `${name}.json`)];
  return run("env", ...CREDENTIALS, ...program, ...files, "-p", `${NETWORK}-${name}`, ...args);
}

function kvnodeOn(name: string, ...args: string[]): Promise<string> {
  return run("docker", "exec", name, "kvnode", ...args);
}

/** Retries until the key is written. */
async function put(name: string, key: string): Promise<void> {
  const written = () =>
    kvnodeOn(name, "put", key, key).then(
      () => true,
      () => false,
    );
  await waitUntil(written, { what: `${key} to be written at ${name}`, timeoutMs: MINUTES });
}

async function leaderSeenBy(name: string): Promise<string> {
  const { nodes } = JSON.parse(await kvnodeOn(name, "status", "--json")) as {
    nodes: { node: string; role: string }[];
  };
  return nodes.find(({ role }) => role === "leader")?.node ?? "";
}

/** Waits until a Sentinel client on one machine is sent to `leader` by the node on another. */
async function untilNamed(leader: string, [client = "", sentinel]: readonly string[]) {
  const request = `AUTH ${PASSWORD}\\r\\nSENTINEL get-master-addr-by-name mymaster\\r\\nQUIT\\r\\n`;
  const script = `exec 3<>/dev/tcp/${sentinel}/6379; printf '${request}' >&3; cat <&3`;
  const isNamed = async () =>
    (await run("docker", "exec", client, "bash", "-c", script)).includes(`${leader}\r\n$4\r\n6379`);
  await waitUntil(isNamed, { what: `${sentinel} to name ${leader}` });
}

beforeAll(async () => {
  await run("docker", "network", "create", NETWORK);
  for (const name of MACHINES) {
    const kvnode = { container_name: name, network_mode: NETWORK };
    await Bun.write(join(directory, `${name}.json`), JSON.stringify({ services: { kvnode } }));
    await onMachine(name, "up", "--detach", "--build");
  }
}, 15 * MINUTES);

afterAll(async () => {
  for (const name of MACHINES) await onMachine(name, "down", "--volumes", "--timeout", "5");
  await run("docker", "network", "rm", NETWORK);
}, 2 * MINUTES);

// Declared after the hook above, which needs the directory: hooks run in declaration order.
const directory = temporaryDirectories()();

test("a machine does not start without credentials", async () => {
  const command = [...program, "-f", "deploy/compose/db1.yml", "config"];
  await expect(run("env", "REQUIREPASS=", ...command)).rejects.toThrow("docs/operate/deploy.md");
});

test(
  "three machines keep working without their leader, and converge when it returns",
  async () => {
    for (const name of MACHINES) await put(name, `before-${name}`);
    const lost = await leaderSeenBy("db1");
    expect(MACHINES).toContain(lost);
    const left = MACHINES.filter((name) => name !== lost);
    await untilNamed(lost, left);
    await onMachine(lost, "stop");
    for (const name of left) await put(name, `without-${name}`);
    const next = await leaderSeenBy(left[0] ?? "");
    expect(left).toContain(next);
    await untilNamed(next, left);
    await onMachine(lost, "start");
    expect(await kvnodeOn(lost, "check", "--wait", "60s")).toEndWith(
      "All 3 nodes are equal: 5 keys.",
    );
    expect(await kvnodeOn(lost, "get", `without-${left[0]}`)).toContain(`without-${left[0]}`);
  },
  5 * MINUTES,
);
