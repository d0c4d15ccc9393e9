/** How the machines of a rehearsal reach each other. */
import { FailingNames, nameOf } from "../support/faults/failing-names.ts";
import { MBIT, SlowLine } from "../support/faults/slow-line.ts";
import type { Credentials } from "../support/processes/credentials.ts";
import { freePort } from "../support/processes/free-port.ts";

export const MACHINE_IDS = ["db1", "db2", "db3", "db4", "ctl"] as const;

export type MachineId = (typeof MACHINE_IDS)[number];

/** Machines at different sites: they have names, and each is behind a slow line. */
export class WideNetwork implements Disposable {
  readonly names: FailingNames;
  readonly lines = new Map<MachineId, SlowLine>();

  constructor(directory: string, credentials: Credentials) {
    this.names = new FailingNames(directory);
    credentials.renew({ hosts: ["127.0.0.1", ...MACHINE_IDS.map(nameOf)] });
  }

  /** Returns the URL at which the others reach the machine that listens on this port. */
  connect(id: MachineId, port: number): string {
    const [line, front] = [new SlowLine(10 * MBIT, 40), freePort()];
    this.lines.set(id, line);
    void line.listen(port, front);
    return `https://${nameOf(id)}:${front}`;
  }

  [Symbol.dispose](): void {
    for (const line of this.lines.values()) line[Symbol.dispose]();
  }
}
