/** Which Redis addresses `kvnode status` tries, depending on the network that it runs in. */
import { expect, test } from "bun:test";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { NodeClient } from "#tools/cli/nodes/node-client.ts";
import { isNetworkIsolated } from "#tools/cli/status/isolated-network.ts";
import { silentAddresses } from "#tools/cli/status/redis-addresses.ts";
import { freePort } from "../../../support/processes/free-port.ts";
import { temporaryDirectories } from "../../../support/runner/temporary-directory.ts";

const newDirectory = temporaryDirectories();
const LOCAL = "http://127.0.0.1:5000";
const NAMED = "http://redis:5000";

test.each([
  ["a Docker container or a pod", ["lo", "eth0"], true],
  ["a rootless Podman container", ["lo", "tap0"], true],
  ["a container without a network", ["lo"], true],
  ["a machine, or a container with host networking", ["lo", "eth0/device"], false],
  ["a container that hosts other containers", ["lo", "eth0", "docker0/bridge"], false],
])("the network of %s is recognized", (_, entries, isIsolated) => {
  const interfaces = newDirectory();
  for (const entry of entries) mkdirSync(join(interfaces, entry), { recursive: true });
  expect(isNetworkIsolated(interfaces)).toBe(isIsolated);
});

test("a system that does not list its interfaces counts as a machine", () => {
  expect(isNetworkIsolated(join(newDirectory(), "missing"))).toBe(false);
});

interface Setup {
  /** The host of REDIS_ADDRESS. Nothing listens on its port. */
  readonly host: string;
  readonly address: string | null;
  readonly entry?: string;
  readonly isIsolated: boolean;
}

async function warningsIn({ host, address, entry = LOCAL, isIsolated }: Setup) {
  const node = { node: "a", address, redis: { address: `${host}:${freePort()}`, settings: {} } };
  const notes = await silentAddresses([node], new NodeClient(entry, 10_000), isIsolated);
  return notes.map(({ message }) => message);
}

test.each(["127.0.0.1", "localhost", "[::1]"])(
  "a container does not judge a port that the host may publish at %s",
  async (host) => {
    expect(await warningsIn({ host, address: NAMED, isIsolated: true })).toEqual([]);
    expect(await warningsIn({ host, address: null, isIsolated: true })).toEqual([]);
    expect(await warningsIn({ host, address: NAMED, entry: NAMED, isIsolated: true })).toEqual([]);
  },
);

test.each<[string, Setup]>([
  ["on a machine", { host: "127.0.0.1", address: NAMED, isIsolated: false }],
  ["on another machine", { host: "127.0.0.1", address: NAMED, entry: NAMED, isIsolated: false }],
  ["in the container of all nodes", { host: "127.0.0.1", address: LOCAL, isIsolated: true }],
  // This is 127.0.0.1 to a socket, but it does not look like a loopback address.
  ["at another host", { host: "[::ffff:7f00:1]", address: NAMED, isIsolated: true }],
])("a wrong address causes a warning %s", async (_, setup) => {
  expect(await warningsIn(setup)).toEqual([expect.stringContaining("no Redis port answers")]);
});
