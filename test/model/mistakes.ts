/**
 * For each rule of the model, a mistake that breaks it, and a run that then fails an assertion. The
 * steps are those of replication.pml, and DESIGN.md tells each run in words. Node 0 leads at first.
 */
import type { Size } from "./spin.ts";

export interface Counterexample {
  readonly size: Size;
  readonly steps: readonly string[];
}

/** The size has no more elections, writes and lost disks than the run uses. */
function run({ N, W }: Pick<Size, "N" | "W">, phases: readonly string[]): Counterexample {
  const steps = phases.flatMap((phase) => phase.split(" "));
  const count = (name: string) => steps.filter((step) => step.startsWith(name)).length;
  const [ELECTIONS, WRITES, LOSSES] = [count("campaign"), count("propose"), count("loseDisk")];
  return { size: { N, W, ELECTIONS, WRITES, LOSSES }, steps };
}

const PROPOSED = "propose(0,0)";
const HELD_BY_1 = "propose(0,0) store(1,0)";
const LED_BY_1 = "campaign(1,2) vote(2,1) countVotes(1)";
const LED_BY_2 = "campaign(2,2) vote(0,2) countVotes(2)";
/** 1 counts a vote that 2 has forgotten. 0 leads epoch 2 with 3, and has admitted 2 again. */
const FORGOTTEN_VOTE =
  "campaign(0,2) vote(3,0) countVotes(0) follow(3,0) campaign(1,3) vote(2,1) " +
  "loseDisk(2) meet(2,0) record(3,0,1) follow(2,0)";

export const MISTAKES: Readonly<Record<string, Counterexample>> = {
  "c-minus-1": run({ N: 3, W: 1 }, [PROPOSED, "loseDisk(0)"]),
  "arrival-order": run({ N: 3, W: 1 }, [PROPOSED, PROPOSED, "store(1,1) store(1,0) loseDisk(0)"]),
  "ack-unsynced": run({ N: 3, W: 1 }, [
    "campaign(0,2) vote(1,0) countVotes(0)",
    HELD_BY_1,
    "loseDisk(0)",
  ]),
  "no-fence": run({ N: 3, W: 1 }, [LED_BY_1, "propose(0,0) store(2,0)"]),
  "r-minus-1": run({ N: 3, W: 1 }, [HELD_BY_1, "campaign(2,2) countVotes(2)"]),
  "blank-votes": run({ N: 3, W: 1 }, [HELD_BY_1, "loseDisk(0)", LED_BY_2]),
  "most-advanced": run({ N: 3, W: 1 }, [HELD_BY_1, "propose(0,1) store(2,1)", LED_BY_1]),
  "merge-all": run({ N: 3, W: 1 }, [
    PROPOSED,
    LED_BY_1,
    "follow(2,1) campaign(2,3) vote(0,2) countVotes(2)",
  ]),
  "fetch-unbound": run({ N: 3, W: 1 }, [
    HELD_BY_1,
    "campaign(2,2) vote(0,2) loseDisk(0) countVotes(2)",
  ]),
  "again-unled": run({ N: 3, W: 1 }, [HELD_BY_1, LED_BY_2]),
  "again-overtaken": run({ N: 3, W: 1 }, [
    LED_BY_1,
    "follow(2,1) propose(1,0) store(2,0) campaign(0,3) vote(2,0) countVotes(0)",
  ]),
  "again-c-minus-1": run({ N: 3, W: 1 }, [
    LED_BY_1,
    "follow(2,1) propose(1,0) store(2,0) campaign(0,3) countVotes(0)",
  ]),
  "follow-merges": run({ N: 3, W: 1 }, [PROPOSED, LED_BY_1, "follow(0,1)"]),
  "follow-unfenced": run({ N: 3, W: 1 }, [
    LED_BY_1,
    "follow(2,1) propose(1,0) store(2,0) follow(2,0) loseDisk(1)",
  ]),
  "follow-unbound": run({ N: 4, W: 2 }, [
    LED_BY_1,
    "follow(2,1) follow(3,1) propose(1,0) store(2,0) store(3,0)",
    "follow(3,0) campaign(3,3) vote(0,3) countVotes(3)",
  ]),
  "no-notes": run({ N: 3, W: 1 }, [LED_BY_1, "loseDisk(2) follow(2,0) propose(0,0) store(2,0)"]),
  "notes-unfenced": run({ N: 3, W: 1 }, [
    LED_BY_1,
    "loseDisk(2) meet(2,0) record(1,0,1) follow(2,0) propose(0,0) store(2,0)",
  ]),
  "stale-records": run({ N: 4, W: 2 }, [
    HELD_BY_1,
    "campaign(2,2) vote(3,2) countVotes(2) loseDisk(3) meet(3,0) record(1,0,1) follow(1,2)",
    "loseDisk(2) meet(2,0) record(2,0,1) follow(3,0) store(3,0)",
  ]),
  "notes-ignored": run({ N: 4, W: 1 }, [
    FORGOTTEN_VOTE,
    "vote(3,1) propose(0,0) store(2,0) countVotes(1)",
  ]),
  "notes-uncopied": run({ N: 4, W: 1 }, [
    FORGOTTEN_VOTE,
    "loseDisk(3) meet(3,0) record(2,0,2) follow(3,0)",
    "vote(3,1) propose(0,0) store(2,0) countVotes(1)",
  ]),
  "blank-needs-r": run({ N: 4, W: 2 }, [
    "campaign(1,3) vote(2,1) countVotes(1) loseDisk(2)",
    "campaign(2,2) vote(0,2) vote(3,2) countVotes(2) follow(0,2) follow(3,2)",
    "propose(2,0) store(0,0) store(3,0)",
  ]),
  "vote-unfenced": run({ N: 4, W: 2 }, [
    "campaign(2,2) vote(3,2) countVotes(2) campaign(0,4) vote(1,0) loseDisk(1)",
    "campaign(1,3) vote(0,1) vote(2,1) vote(3,1) countVotes(1) follow(2,1) follow(3,1)",
    "propose(1,0) store(2,0) store(3,0) countVotes(0)",
  ]),
  "blank-unrecorded": run({ N: 5, W: 2 }, [
    "campaign(1,3) vote(2,1) loseDisk(2)",
    "campaign(2,2) vote(0,2) vote(3,2) vote(4,2) countVotes(2) follow(0,2) follow(3,2) follow(4,2)",
    "vote(0,1) propose(2,0) store(3,0) store(4,0) countVotes(1)",
  ]),
  "notes-uninherited": run({ N: 5, W: 2 }, [
    "campaign(1,4) vote(2,1) loseDisk(2) meet(2,0) record(3,0,1) record(4,0,1) follow(2,0)",
    "loseDisk(3) campaign(3,2) vote(0,3) vote(2,3) vote(4,3) countVotes(3) vote(3,1)",
    "campaign(0,3) vote(2,0) vote(4,0) countVotes(0) follow(2,0) follow(4,0)",
    "propose(0,0) store(2,0) store(4,0) countVotes(1)",
  ]),
};
