/**
 * Schedules for collections. Each violates an invariant only with the injected bug named in
 * schedules.ts.
 */
import { PACKED_MAX } from "#core/entries/collections/packed-members.ts";
import { call } from "../collections/workload.ts";
import { deliverFirstPage } from "./first-page.ts";
import { RemoteWaiter } from "./remote-waiter.ts";
import type { Stage } from "./stage.ts";

const JOBS = "jobs";

/** The elements are too long to pack, because these schedules need an entry for each. */
function pushOf(...elements: string[]) {
  return call("RPUSH", JOBS, ...elements.map((it) => it.padEnd(PACKED_MAX.bytes, ".")));
}

function push(stage: Stage, ...elements: string[]): void {
  stage.until("the push is acknowledged", stage.command(0, pushOf(...elements)));
}

export function failOver(stage: Stage, to: number, follower: number): void {
  stage.kill(0);
  stage.promote(to);
  stage.until(`${to} leads`, () => stage.isFollowed(to, [follower]));
}

/** A pop reaches no follower, and the next leader is asked for the same element. */
export function poppedTwice(stage: Stage): void {
  push(stage, "a", "b");
  stage.pass(20);
  stage.delayWrites(0, 1_000);
  stage.command(0, call("LPOP", JOBS, "1"));
  stage.pass(20);
  failOver(stage, 1, 2);
  stage.until("the pop is acknowledged", stage.command(1, call("LPOP", JOBS, "1")));
}

/** The reply of a pop is lost, and then the receipt for the slot's previous pop arrives. */
export function lateReceipt(stage: Stage): void {
  const node = new RemoteWaiter(stage);
  node.pop(1);
  node.pop(2, "reply lost");
  node.confirm(1);
  node.awaitRelease();
  node.pop(2);
  node.checkElements();
}

/** A slot is used again before its last reply is released, and the new reply is lost. */
export function retryIdReused(stage: Stage): void {
  const node = new RemoteWaiter(stage);
  node.pop(1);
  node.confirm(1);
  node.pop(2, "reply lost");
  node.awaitRelease();
  node.pop(2);
  node.checkElements();
}

/** An abandoned attempt reaches the leader after its repetition has been answered and released. */
export function lateAttempt(stage: Stage): void {
  const node = new RemoteWaiter(stage);
  node.pop(1);
  node.confirm(1);
  node.awaitRelease();
  node.pop(1, "reply lost");
  node.checkElements();
}

/** A deletion reaches no follower, but the leader's later writes do. */
export function deletionLost(stage: Stage): void {
  push(stage, "a", "b");
  stage.delayWrites(0, 1_900);
  stage.command(0, { do: "delete", key: JOBS });
  stage.pass(0.1);
  stage.delayWrites(0, 0);
  stage.pass(1_500);
  failOver(stage, 1, 2);
}

/** A field expires while a write of another field has reached no follower. */
export function fieldLost(stage: Stage): void {
  const large = "1".padEnd(PACKED_MAX.bytes, ".");
  const first = call("HSETEX", "fields", "PX", "300", "FIELDS", "1", "a", large);
  stage.until("the field is acknowledged", stage.command(0, first));
  stage.delayWrites(0, 1_900);
  stage.command(0, call("HSET", "fields", "b", "2"));
  stage.pass(0.1);
  stage.delayWrites(0, 0);
  stage.pass(1_500);
  failOver(stage, 1, 2);
}

/** The faster follower commits a deletion. At the other, the cleanup may overtake it. */
export function cleanupOvertakes(stage: Stage): void {
  for (let round = 0; round < 8; round++) {
    push(stage, "a");
    stage.delayWrites(0, 0, 1_900);
    const isDeleted = stage.command(0, { do: "delete", key: JOBS });
    stage.pass(0.1);
    stage.delayWrites(0, 0);
    stage.until("the deletion is acknowledged", isDeleted);
    stage.pass(500);
  }
}

/** Each push fills a chunk. The leader crashes when the first batch of the last has arrived. */
export function chunkLeftBehind(stage: Stage): void {
  const pushFive = (round: number) =>
    stage.command(0, call("RPUSH", JOBS, ...[..."abcde"].map((it) => `${it}${round}`.padEnd(240))));
  stage.until("the push is acknowledged", pushFive(0));
  stage.until("the push is acknowledged", pushFive(1));
  stage.pass(20);
  const newest = (slot: number) => stage.at(slot).process?.node.group.replica.newest ?? 0;
  const before = newest(0);
  stage.delayWrites(0, 0, 400);
  pushFive(2);
  stage.until("a follower has a batch", () => Math.max(newest(1), newest(2)) > before);
  failOver(stage, 1, 2);
}

/** Node 2 catches up in two pages. A push has its element in the first, and its key in the last. */
export function halfACommand(stage: Stage): void {
  push(stage, "a");
  stage.pass(20);
  const apart = stage.cut([0], [2]);
  push(stage, "b");
  for (const key of ["k0", "k1", "k2", "k3"]) {
    stage.until("the write is acknowledged", stage.ask(0, "write", key));
  }
  push(stage, "c");
  stage.breakLink(0, 2);
  apart();
  stage.until("2 is back", () => stage.isFollowed(0, [1, 2]));
  stage.pass(200);
}

/** The leader fails between two such pages, and only node 2 has the unacknowledged element. */
export function halfACommandElected(stage: Stage): void {
  push(stage, "a");
  stage.pass(50);
  stage.cut([0], [1]);
  const apart = stage.cut([0], [2]);
  stage.command(0, pushOf("b"));
  stage.pass(5);
  for (const key of ["k0", "k1", "k2", "k3"]) stage.ask(0, "write", key);
  stage.pass(5);
  stage.command(0, { do: "put", key: JOBS, value: '"plain"' });
  stage.pass(5);
  deliverFirstPage(stage, apart);
  failOver(stage, 2, 1);
}
