/** Checks that a worker that was down fetches only what changed, and measures bytes and time. */
import type { WorkerStatus } from "#core/contracts/api/status.ts";
import { Metrics } from "../cluster/metrics.ts";
import { barChart } from "../plot/charts.ts";
import { inPart } from "../runner/figures.ts";
import type { Results } from "../runner/results.ts";
import { count } from "../runner/words.ts";
import { FOUR_WORKERS, nameOf, PartitionedCluster } from "./cluster.ts";
import { isSyncedEverywhere, replicasIn } from "./cluster-map.ts";
import { fill, numberedKeys } from "./keys.ts";
import { startPartitionWriters, unacknowledgedIn } from "./partition-writers.ts";

/** The worker that is killed. */
const WORKER = FOUR_WORKERS.workers - 1;
/** Each partition's client writes four keys per second. */
const PAUSE_MS = 250;
/** Load before the worker is killed. */
const BASELINE_MS = 1_000;

/** On disk, under light load. The worker returns first with its data, then with an empty disk. */
export async function measureAway(
  results: Results,
  directory: string,
  { keys, awaySeconds }: { keys: number; awaySeconds: number },
): Promise<void> {
  await using cluster = await PartitionedCluster.start({
    ...FOUR_WORKERS,
    directory,
    durable: true,
  });
  const map = await cluster.map();
  await fill(map, numberedKeys(keys));
  const replicas = [...replicasIn(map)].filter((each) =>
    each.endsWith(` ${nameOf(WORKER)}`),
  ).length;
  const addresses = cluster.addresses.slice(0, WORKER);
  const writers = startPartitionWriters({
    ...FOUR_WORKERS,
    addresses,
    pauseMs: PAUSE_MS,
    prefix: "new",
  });
  await Bun.sleep(BASELINE_MS);
  const receivedBefore = await receivedMebibytes(addresses);
  const killedAtMs = performance.now();
  await cluster.kill(WORKER);
  await Bun.sleep(awaySeconds * 1000);
  const replacements = (await receivedMebibytes(addresses)) - receivedBefore;
  const changed = await catchUp(cluster, replicas);
  const logs = await writers.end();
  const written = logs.flatMap(({ atMs }) => atMs.filter((at) => at >= killedAtMs)).length;
  await cluster.waitUntilBalanced();
  await cluster.kill(WORKER);
  await cluster.removeDisk(WORKER);
  const whole = await catchUp(cluster, replicas);

  const part = `worker down for ${awaySeconds} s, ${count(keys)} keys`;
  const figure = inPart(part);
  const fine = { digits: 2 };
  const share = (100 * changed.mebibytes) / whole.mebibytes;
  const cases = Object.entries({ "with its data": changed, "with an empty disk": whole });
  results.figures.push(
    figure("keys written meanwhile", written),
    ...cases.flatMap(([name, { mebibytes, seconds }]) => [
      figure(`${name}: received`, mebibytes, "MiB", fine),
      figure(`${name}: time until synced`, seconds, "s", fine),
    ]),
    figure("received with its data / with an empty disk", share, "%", fine),
    figure("received by the other workers meanwhile", replacements, "MiB", fine),
    figure("failed writes", unacknowledgedIn(logs)),
  );
  const panels = (["mebibytes", "seconds"] as const).map((unit) => ({
    yName: unit === "seconds" ? "seconds until synced" : "MiB received",
    points: cases.map(([name, result]) => ["returning worker", name, result[unit]] as const),
  }));
  results.plots.push(
    barChart({ name: "away", title: "Catch-up of a worker", subtitle: part, panels }),
  );
}

async function receivedMebibytes(addresses: readonly string[]): Promise<number> {
  const all = await Promise.all(addresses.map((address) => Metrics.of(address)));
  return all.reduce((sum, each) => sum + each.max("kvnode_link_received_bytes_total"), 0) / 2 ** 20;
}

/** Starts the worker and waits until it is synced. Its byte counter starts at zero. */
async function catchUp(cluster: PartitionedCluster, replicas: number) {
  const address = cluster.addressOf(WORKER);
  const startedAtMs = performance.now();
  cluster.launch(WORKER);
  // The map shows the worker's old state until its first heartbeat, so query the worker first.
  await cluster.until("the worker to catch up", async () => {
    const { partitions } = (await (await fetch(`${address}/status`)).json()) as WorkerStatus;
    const members = partitions.filter(({ role }) => role === "primary" || role === "replica");
    return members.filter(({ synced }) => synced).length >= replicas;
  });
  await cluster.until("the map to show it", (map) =>
    isSyncedEverywhere(map, nameOf(WORKER), replicas),
  );
  const seconds = (performance.now() - startedAtMs) / 1000;
  return { seconds, mebibytes: await receivedMebibytes([address]) };
}
