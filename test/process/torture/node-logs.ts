/** Saves each node's output to a file and records unexpected exits. */
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import type { Finished } from "../../support/processes/kvnode-process.ts";

export class NodeLogs {
  /** A message for each unexpected exit. */
  readonly faults: string[] = [];
  /** The ID of a node that is allowed to exit, because it may fail to start on a full disk. */
  mayExit: string | undefined;
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  ended(id: string, { code, stdout, stderr }: Finished, wanted: boolean): void {
    const heading = `--- exited with ${code}, ${wanted ? "as requested" : "unexpectedly"}\n`;
    appendFileSync(join(this.#directory, `${id}.log`), `${stdout}${stderr}${heading}`);
    if (wanted || this.mayExit === id) return;
    this.faults.push(`${id} exited unexpectedly with ${code}: ${stderr.slice(-500)}`);
  }
}
