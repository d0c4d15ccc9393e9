/** Finds the variable that sets the quorum by trying, if the names leave any doubt. */
import { printNote } from "../../cli/io/output.ts";
import { isUsualQuorumName } from "./compose-variables.ts";
import { startNodes } from "./discovery.ts";
import { isOk } from "./exchange.ts";
import { fresh, type Probe } from "./probe.ts";
import { untestable } from "./system.ts";
import { writeWithRetries } from "./write-checks.ts";

export async function confirmQuorumVariable(probe: Probe): Promise<void> {
  const { system } = probe;
  const candidates = system.quorumVariables ?? [];
  const [likeliest] = candidates;
  // Without pauses, no failure rests on the quorum.
  if (likeliest === undefined || !system.faults.includes("freeze")) return;
  if (candidates.length === 1 && isUsualQuorumName(likeliest)) return;

  for (const name of candidates) {
    printNote(`Trying whether ${name} sets the quorum.`);
    system.quorumVariable = name;
    const needsFew = await succeedsWithMinority(probe, 1);
    if (needsFew && !(await succeedsWithMinority(probe, system.followers.length))) return;
  }
  // A solution that ignores the usual variable, and all others, has the bug that the checks find.
  system.quorumVariable = likeliest;
  if (isUsualQuorumName(likeliest)) return;
  throw untestable(
    `Changing ${candidates.join(" or ")} did not change how many followers a write needs. ` +
      "Give --quorum-variable NAME.",
  );
}

/** This differs between the lowest and the highest quorum, even if the count is off by one. */
async function succeedsWithMinority(probe: Probe, quorum: number): Promise<boolean> {
  const { followers } = probe.system;
  await startNodes(probe, quorum);
  await writeWithRetries(probe);
  const paused = followers.slice(Math.floor(followers.length / 2));
  return isOk(await probe.during("freeze", paused, () => probe.write(fresh(), probe.quietMs)));
}
