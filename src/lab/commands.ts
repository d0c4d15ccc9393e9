/** The lab's commands. main.ts passes them to the CLI, which does not import the lab. */
import type { LabCommands } from "../cli/program.ts";
import { addCluster, type ClusterParts } from "./cluster.ts";
import { addProve } from "./prove.ts";

/** Returns the functions that register `kvnode cluster` and `kvnode prove`. */
export function labCommands(parts: ClusterParts): LabCommands {
  return { addCluster: (program) => addCluster(program, parts), addProve };
}
