/** The CLI with all its commands, for tests that inspect the commands without running them. */
import type { Command } from "commander";
import { addCommands } from "../../src/cli/commands.ts";
import { createProgram } from "../../src/cli/program.ts";
import { addCluster, type ClusterParts } from "../../src/lab/cluster.ts";
import { addProve } from "../../src/lab/prove.ts";

export function commandLine(): Command {
  const program = createProgram(async () => {});
  addCommands(program, { addCluster: (to) => addCluster(to, {} as ClusterParts), addProve });
  return program;
}
