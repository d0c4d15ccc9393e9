import type { Plot } from "../plot/render.ts";
import type { Figure } from "./figures.ts";
import type { Sample } from "./samples.ts";
import type { Rows, Table } from "./tables.ts";

/** Everything that a benchmark has recorded so far. */
export interface Results {
  readonly environment: Map<string, string>;
  readonly samples: Sample[];
  /** Part, point and system of each case, in the order of the tables. */
  readonly order: string[];
  readonly figures: Figure[];
  /** Shown after the tables of the samples. */
  readonly tables: Table[];
  readonly csv: Record<string, Rows | undefined>;
  readonly plots: (Plot | undefined)[];
  /** Any entry makes the command exit with code 1. */
  readonly errors: string[];
}
