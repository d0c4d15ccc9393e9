/** `npm run test:kubernetes`: runs the scenarios, and prints their table. See DESIGN.md. */
import { printLine, printNote } from "#tools/cli/io/output.ts";
import { EXIT_FOUND, runScript, UsageError } from "../support/runner/script.ts";
import { Cluster } from "./cluster.ts";
import type { Verdict } from "./ledger.ts";
import { type Options, readOptions } from "./options.ts";
import { Release } from "./release.ts";
import { SCENARIOS, type Scenario } from "./scenarios.ts";
import type { Stage } from "./stage.ts";
import { Writers } from "./writers.ts";
import type { Period } from "./writers-pod.ts";

const PLANNED_PAUSE_MS_MAX = 2_000;
const EXIT_INTERRUPTED = 130;
const HEADER = `| step | acknowledged writes | longest pause | errors | lost | doubled |
|---|---:|---:|---|---:|---:|`;

async function main(): Promise<number> {
  const options = readOptions(process.argv.slice(2));
  if (options === undefined) return 0;
  const missing = ["kubectl", "helm"].find((program) => Bun.which(program) === null);
  if (missing) throw new UsageError(`Install ${missing}, which is not on the PATH.`);
  const cluster = new Cluster(options.context);
  await cluster.createNamespace().catch(({ message }: Error) => {
    const reason = message.split("\n").at(-1);
    throw new UsageError(`Choose a --context in which you can create a namespace (${reason}).`);
  });
  const cleanUp = async () => {
    await cluster.uncordonAll();
    if (!options.keep) await cluster.deleteNamespace();
  };
  for (const signal of ["SIGINT", "SIGTERM"]) {
    process.on(signal, () => void cleanUp().finally(() => process.exit(EXIT_INTERRUPTED)));
  }
  try {
    const faults = await runAll(cluster, options);
    for (const fault of faults) printNote(fault);
    return faults.length === 0 ? 0 : EXIT_FOUND;
  } catch (error) {
    printNote(`${error}\n\n${await describePods(cluster)}`);
    return EXIT_FOUND;
  } finally {
    await cleanUp();
  }
}

/** Returns the broken promises. It throws if a step does not complete. */
async function runAll(cluster: Cluster, options: Options): Promise<string[]> {
  const { image, nextTag = image.tag, previous, only } = options;
  printNote(`Installing the chart in the namespace ${cluster.namespace}.`);
  const values = ["backup.enabled=true", "networkPolicy.enabled=true"];
  const release = new Release(cluster, "kvnode", image, values);
  await release.install(previous);
  await release.test();
  const writers = new Writers(cluster, "writers");
  await writers.start(image, { service: release.name, secret: release.name });

  printLine(HEADER);
  const stage: Stage = { cluster, release, writers, image, nextTag };
  const faults: string[] = [];
  for (const scenario of SCENARIOS.filter(({ name }) => only?.includes(name) ?? true)) {
    const startMs = performance.now();
    faults.push(...(await runOne(scenario, stage)));
    printNote(`The step took ${Math.round((performance.now() - startMs) / 1_000)} s.`);
  }
  printLine(`\n${await versionsOf(cluster, stage.release)}`);
  return faults;
}

async function runOne(scenario: Scenario, stage: Stage): Promise<string[]> {
  const { title, isOutage, isSeamless, run } = scenario;
  await run(stage);
  const { release, writers } = stage;
  // The Service reaches any one node, so the others must have the same data.
  await release.kvnode("check", "--wait", "30s");
  // A pause must not be split between two steps.
  await writers.untilWriting();
  const period = await writers.endPeriod();
  const verdict = await writers.judge(release.name, period.endMs);
  printLine(rowOf(title, period, verdict));
  const faults = [
    verdict.lost > 0 && "acknowledged writes are lost",
    verdict.extra > 0 && "writes are doubled, or applied although refused",
    !isOutage && period.pauseMs >= PLANNED_PAUSE_MS_MAX && "writes paused for too long",
    isSeamless && Object.keys(period.errors).length > 0 && "writes failed",
  ];
  return faults.flatMap((fault) => (fault ? `Failed: ${title}: ${fault}.` : []));
}

function rowOf(title: string, { writes, pauseMs, errors }: Period, verdict: Verdict): string {
  const kinds = Object.entries(errors).map(([kind, count]) => `${count} ${kind}`);
  const pause = `${(pauseMs / 1_000).toFixed(1)} s`;
  const cells = [title, writes.toLocaleString("en"), pause, kinds.join(", ") || "none"];
  return `| ${[...cells, verdict.lost, verdict.extra].join(" | ")} |`;
}

async function versionsOf(cluster: Cluster, release: Release): Promise<string> {
  const { gitVersion } = JSON.parse(await cluster.kubectl(["get", "--raw", "/version"]));
  const helm = await cluster.helm(["version", "--template={{.Version}}"]);
  return `${(await release.kvnode("--version")).trim()}, Kubernetes ${gitVersion}, Helm ${helm}`;
}

/** The namespace is about to be deleted, so this is all that remains of a failure. */
async function describePods(cluster: Cluster): Promise<string> {
  const commands = [
    ["get", "pods,pvc,jobs", "--output=wide"],
    ["events", "--types=Warning"],
    ["logs", `--selector=${cluster.podLabel}`, "--all-containers", "--prefix", "--tail=30"],
  ];
  const outputs = commands.map((args) => cluster.kubectl(args).catch(String));
  return (await Promise.all(outputs)).join("\n");
}

await runScript(main);
