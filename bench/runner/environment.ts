/** Describes the machine and software of a run. `nodes` names the executable under test. */
import { arch, cpus, loadavg, platform, release, totalmem } from "node:os";
import { describeTree } from "./working-tree.ts";

export function describeEnvironment(nodes: string): Map<string, string> {
  const processors = cpus();
  const gigabytes = (totalmem() / 2 ** 30).toFixed(1);
  const model = processors[0]?.model.trim() ?? "unknown processor";
  return new Map([
    [
      "Machine",
      `${model}, ${processors.length} cores for nodes and load generator, ${gigabytes} GiB`,
    ],
    ["System", `${platform()} ${release()} ${arch()}, Bun ${Bun.version}`],
    ["Commit", describeTree()],
    ["Nodes", nodes],
    ["Load average at the start", `${(loadavg()[0] ?? 0).toFixed(2)} (1 minute)`],
    ["Date", new Date().toISOString()],
  ]);
}
