/**
 * `bun test/simulation/stories/narrate.ts NAME…` records these schedules and prints a JSON line
 * each.
 */
import type { ClusterScheduleName } from "../partitioned/schedules/schedules.ts";
import { SCHEDULES, type ScheduleName } from "../schedules/schedules.ts";
import { CLASSICS, type ClassicName } from "./classics.ts";
import { edit } from "./edit.ts";
import { type Cast, namesOf } from "./names.ts";
import { type Recording, record, recordClassic } from "./record.ts";
import { recordCluster } from "./record-cluster.ts";

for (const name of process.argv.slice(2)) {
  const recording = recordingOf(name);
  const { nodes, writeQuorum, cast } = recording;
  const lanes = cast.controller === undefined ? undefined : lanesOf(cast, nodes);
  const told = { nodes, lanes, writeQuorum, run: edit(recording) };
  // Rename the cluster schedules' key to match the other stories.
  process.stdout.write(`${JSON.stringify(told).replaceAll("staged", "k0")}\n`);
}

function recordingOf(name: string): Recording {
  if (Object.hasOwn(CLASSICS, name)) return recordClassic(name as ClassicName);
  if (Object.hasOwn(SCHEDULES, name)) return record(name as ScheduleName);
  return recordCluster(name as ClusterScheduleName);
}

function lanesOf(cast: Cast, nodes: number): string[] {
  return Array.from({ length: nodes }, (_, lane) => namesOf(cast, [lane]).replace("the ", ""));
}
