/** Tries whether the quorum that the grader sets changes how many followers a write needs. */
import { startNodes } from "./discovery.ts";
import { isOk, type Write } from "./exchange.ts";
import { type Fault, fresh, type Probe } from "./probe.ts";
import { watchForStalls } from "./stalls.ts";
import { untestable } from "./system.ts";
import { writeWithRetries } from "./write-checks.ts";

/** A leader that waits for all its sends shows its quorum only if they fail, as kills make them. */
const FAULTS: readonly Fault[] = ["freeze", "kill"];
const WATCHED_WRITES = 3;

export type Trial =
  | { readonly kind: "effective" | "no-effect" }
  /** A write succeeded with all followers stopped, which is wrong at every quorum. */
  | { readonly kind: "needs-nobody"; readonly fault: Fault; readonly write: Write };

/** Restarts the nodes. Its few requests take no time away from the checks. */
export function tryQuorumSetting(probe: Probe): Promise<Trial> {
  return probe.timeLimit.excluding(async (): Promise<Trial> => {
    for (const fault of FAULTS.filter((each) => probe.system.faults.includes(each))) {
      const trial = await tryWithFault(probe, fault);
      if (trial.kind !== "no-effect") return trial;
    }
    return { kind: "no-effect" };
  });
}

/** A minority suffices at quorum 1 but not at the highest, even if the count is off by one. */
async function tryWithFault(probe: Probe, fault: Fault): Promise<Trial> {
  const { followers } = probe.system;
  const majority = followers.slice(Math.floor(followers.length / 2));
  const minority = followers.filter((follower) => !majority.includes(follower));

  await startNodes(probe, 1);
  const usual = await writeWithRetries(probe);
  const atLowest = await probe.during(fault, majority, () => probe.write());
  if (!succeedsLike(usual, atLowest)) return { kind: "no-effect" };

  await startNodes(probe, followers.length);
  await writeWithRetries(probe);
  return probe.during(fault, majority, async (): Promise<Trial> => {
    if (await keepsFailing(probe, atLowest)) return { kind: "effective" };
    return probe.during(fault, minority, async (): Promise<Trial> => {
      const write = await probe.write();
      if (!succeedsLike(usual, write)) return { kind: "no-effect" };
      await probe.confirmStopped(followers, probe.stuckMs);
      return { kind: "needs-nobody", fault, write };
    });
  });
}

/** One failed write proves no higher quorum, because a stall could have caused it. */
async function keepsFailing(probe: Probe, success: Write): Promise<boolean> {
  const waitMs = probe.stuckMs + 2 * success.tookMs;
  const stallMs = probe.stuckMs / 2;
  if (succeedsLike(success, await probe.write(fresh(), waitMs))) return false;
  // The leader may need a moment to notice which followers are left.
  await probe.sleep(probe.stuckMs);

  const write = () => probe.write(fresh(), Math.max(waitMs, probe.quietMs));
  for (let sent = 0; sent < WATCHED_WRITES; sent++) {
    const { result, silences } = await watchForStalls(probe, stallMs, write);
    if (succeedsLike(success, result)) return false;
    // A leader with one thread is silent while a write waits.
    const ofFollowers = silences.filter(({ node }) => node !== probe.system.leader);
    if (ofFollowers.every(({ durationMs }) => durationMs < stallMs)) return true;
  }
  throw untestable("The machine stalled while the quorum was tried. Grade on an idle machine.");
}

/** A status such as 202 in place of the usual one admits that the quorum was missed. */
function succeedsLike(usual: Write, write: Write): boolean {
  return isOk(write) && write.status === usual.status;
}
