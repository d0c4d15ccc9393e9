/** The CLI with all its commands, for tests that inspect the commands without running them. */
import type { Command } from "commander";
import { createProgram, type ProgramParts } from "../../src/cli/program.ts";
import type { ClusterParts } from "../../src/lab/cluster.ts";
import { labCommands } from "../../src/lab/commands.ts";

export function commandLine(): Command {
  return createProgram({ lab: labCommands({} as ClusterParts) } as ProgramParts);
}
