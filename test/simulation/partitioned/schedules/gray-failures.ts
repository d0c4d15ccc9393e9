/** Schedules in which a worker works, but lags far behind, is busy or has a slow disk. */
import type { ClusterStage } from "./stage.ts";

/** The successor has no link to A yet. Opening one takes several commits, while writes wait. */
const SLOW_MS = 400;
/** Long enough to detect that a disk has become slow or fast, and to hand over. */
const DETECTION_MS = 14_000;
const WRITE_EVERY_MS = 50;

/** B, which is next in the ideal order, misses many writes. When A dies, C must take over. */
export function laggardNextInLine(stage: ClusterStage): void {
  stage.cut("A", "B");
  stage.whileWriting("C", () => stage.pass(4_000), WRITE_EVERY_MS);
  const { generation } = stage.decided;
  stage.kill("A");
  stage.until("A is replaced", () => stage.decided.generation > generation);
  if (stage.decided.primary !== stage.at("C").id) {
    stage.world.broken("prefers", "the controller chose B, although it lags and C does not");
  }
}

/** A's disk is slow for a while. B must lead during that time only, and no write may fail. */
export function slowPrimary(stage: ClusterStage): void {
  const { world } = stage;
  const { generation } = stage.decided;
  const expectPrimary = (letter: string, handovers: number) => {
    if (!stage.leads(letter) || stage.decided.generation !== generation + handovers) {
      world.broken("slow", `${letter} is not the primary after exactly ${handovers} handovers`);
    }
  };
  const heal = stage.slowDisk("A", SLOW_MS);
  stage.whileWriting("BC", () => stage.pass(2 * DETECTION_MS), WRITE_EVERY_MS);
  expectPrimary("B", 1);
  heal();
  stage.whileWriting("BC", () => stage.pass(DETECTION_MS), WRITE_EVERY_MS);
  expectPrimary("A", 2);
}

/** A is kept through a long command. When it vanishes, the others take over despite slow reads. */
export function busyWorkers(stage: ClusterStage): void {
  const { world } = stage;
  const { generation } = stage.decided;
  const commandMs = 2_000;
  // The controller has not heard yet that A reaches its followers.
  stage.keepBusy("A", { commandMs: 12_000, clients: 0 });
  for (const letter of "BC") stage.keepBusy(letter, { commandMs, clients: 2 });
  stage.pass(15_000);
  if (stage.decided.generation > generation || !stage.isFollowedBy("A", "BC")) {
    world.broken("busy", "a worker that reports progress was taken for failed");
  }
  stage.at("A").kill("machine");
  world.runUntil(() => stage.decided.generation > generation, 10_000);
  if (!world.runUntil(() => stage.leads("B") || stage.leads("C"), 2 * commandMs + 1_000)) {
    world.broken("busy", "slow reads delay the election of the new primary");
  }
}

/** A's disk fills up. It still sends heartbeats and reaches its followers, but must be replaced. */
export function fullPrimary(stage: ClusterStage): void {
  const conditions = stage.at("A").disk?.conditions ?? {};
  Object.assign(conditions, { full: true });
  stage.ask("B", "write", stage.key);
  stage.pass(DETECTION_MS);
  if (!stage.leads("B") && !stage.leads("C")) stage.world.broken("served", "A was not replaced");
  Object.assign(conditions, { full: false });
}
