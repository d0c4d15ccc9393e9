/** The CLI with all its commands, for tests that inspect the commands without running them. */
import type { Command } from "commander";
import { createProgram } from "../../src/cli/program.ts";
import { addCluster, type ClusterParts } from "../../src/lab/cluster.ts";
import { addProve } from "../../src/lab/prove.ts";

export function commandLine(): Command {
  return createProgram({
    serve: async () => {},
    addCluster: (program) => addCluster(program, {} as ClusterParts),
    addProve,
  });
}
