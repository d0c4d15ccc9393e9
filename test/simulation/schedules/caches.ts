/**
 * Schedules for clients with caches. They violate an invariant only with the injected bug named in
 * schedules.ts.
 */
import { OUTDATED_MS_MAX } from "../connected/caches.ts";
import type { Stage } from "./stage.ts";

const KEY = "price";

/** Connects a reader to node 2 and a writer to the leader. */
function connect(stage: Stage) {
  const caches = stage.openCaches();
  const [reader, writer] = [2, 0].map((slot) => caches.connect(stage.at(slot), { mode: "" }));
  // The nodes open their links for changes, and node 2 gets the leader's first report.
  stage.pass(1_500);
  return {
    read: () => reader && caches.read(reader, KEY, "alone"),
    write: () => writer && caches.write(writer, KEY),
  };
}

/** The leader holds back the reply to a read, and meanwhile announces a write of its key. */
export function invalidatedInFlight(stage: Stage): void {
  const { read, write } = connect(stage);
  const heals = [1, 3, 4].map((slot) => stage.cutOneWay(slot, 0));
  read();
  stage.pass(50);
  write();
  stage.pass(50);
  for (const heal of heals) heal();
  stage.pass(OUTDATED_MS_MAX + 500);
}

/** Node 2 is cut off, so it never hears of the write. */
export function cacheCutOff(stage: Stage): void {
  const { read, write } = connect(stage);
  read();
  stage.pass(50);
  stage.cut([2], [0, 1]);
  write();
  stage.pass(OUTDATED_MS_MAX + 500);
}

/** CLIENT CACHING NO covers one command, even if the next one takes the fast path of GET. */
export function optedOut(stage: Stage): void {
  const caches = stage.openCaches();
  const session = caches.connect(stage.at(0), { mode: " OPTOUT" });
  if (session === undefined) return;
  stage.pass(1_500);
  for (const key of [KEY, "other"]) caches.write(session, key);
  stage.pass(50);
  caches.read(session, KEY, "alone", "other");
  stage.pass(50);
  caches.write(session, KEY);
  stage.pass(OUTDATED_MS_MAX + 500);
}
