/** The CLI with all its commands, for tests that inspect the commands without running them. */
import type { Command } from "commander";
import { gzippedPlayground } from "#server/http/pages/playground-file.ts";
import { addCommands } from "#tools/cli/commands.ts";
import { createProgram } from "#tools/cli/program.ts";
import { addCluster, type ClusterParts } from "#tools/lab/cluster.ts";
import { addGrade } from "#tools/lab/grade.ts";
import { addProve } from "#tools/lab/prove.ts";

export function commandLine(): Command {
  const program = createProgram(async () => {});
  addCommands(program, {
    addCluster: (to) => addCluster(to, {} as ClusterParts),
    addProve,
    addGrade: (to) => addGrade(to, gzippedPlayground),
  });
  return program;
}
