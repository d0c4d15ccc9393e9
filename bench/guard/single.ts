/** The part `single` of `bench:guard`: the CPU time of one node without a disk, in two builds. */
import { median } from "simple-statistics";
import { measureLoads } from "../peers/same-arguments/loads.ts";
import { argumentsOf, LOADS, type Load, type Setup } from "../peers/same-arguments/plan.ts";
import { type Program, startServer } from "../peers/same-arguments/server.ts";
import { toRows } from "../runner/samples.ts";
import type { Session } from "../runner/session.ts";
import { judgeRatios } from "./ratio.ts";
import { buildsTable, regressionsIn } from "./verdicts.ts";

const GUARDED: readonly (readonly [Setup["configuration"], readonly Load[]])[] = [
  [
    "no-save",
    [
      LOADS.writes,
      LOADS.reads,
      LOADS.pipelines,
      LOADS["read-pipelines"],
      LOADS["hash-pipelines"],
      LOADS["4kb-overwrites"],
      LOADS["100kb-overwrites"],
    ],
  ],
  ["cache-no-save", [LOADS["cache-pipelines"]]],
];
/** The size of the cache and of its rounds, in percent of those of `bench:peers`. */
const SCALE = 50;

interface SingleOptions {
  readonly starts: number;
  /** For each start. */
  readonly pairs: number;
  readonly sliceMs: number;
  readonly warmUp: number;
  readonly failIfSlower: boolean;
}

export async function compareSingleNodes(
  session: Session,
  executables: Record<"current" | "other", string>,
  { starts, pairs, sliceMs, warmUp, failIfSlower }: SingleOptions,
): Promise<void> {
  const programOf = (system: "current" | "other"): Program => {
    return { system, command: [executables[system], "redis-server"] };
  };
  const measured: { scenario: string; system: string; micros: number }[] = [];
  for (let start = 1; start <= starts; start++) {
    for (const [configuration, loads] of GUARDED) {
      console.error(`single, start ${start}: ${configuration}`);
      const setup = {
        configuration,
        disk: "fast",
        args: argumentsOf(configuration, SCALE),
      } as const;
      await measureLoads(
        {
          session,
          programs: [programOf("other"), programOf("current")],
          rounds: pairs,
          seconds: sliceMs / 1_000,
          warmUpOperations: warmUp,
          scale: SCALE,
          start: (program) => startServer(session, program, setup),
          record: ({ scenario, system }, { cpuMicros = Number.NaN }) =>
            measured.push({ scenario, system, micros: cpuMicros }),
        },
        loads,
      );
    }
  }
  const byScenario = Map.groupBy(measured, ({ scenario }) => scenario);
  const lines = [...byScenario].map(([point, rounds]) => {
    const microsOf = (build: string) =>
      rounds.flatMap(({ system, micros }) => (system === build ? micros : []));
    const [current, other] = [microsOf("current"), microsOf("other")];
    const ratios = current.map((micros, pair) => micros / (other[pair] as number));
    return {
      point,
      system: "current",
      measure: "nodesMicros" as const,
      other: median(other),
      current: median(current),
      ...judgeRatios(ratios, { moreIsFaster: false, together: byScenario.size }),
    };
  });
  const { tables, csv, errors } = session.results;
  tables.push(buildsTable("one node without a disk", lines));
  csv["single-ratios"] = toRows(lines);
  if (failIfSlower) errors.push(...regressionsIn(lines));
}
