/** A step that several schedules share: a catch-up that gets no further than its first page. */
import type { Stage } from "./stage.ts";

/** Node 2 reconnects to node 0 and gets one page. `heal` ends an earlier cut between them. */
export function deliverFirstPage(stage: Stage, heal = () => {}): void {
  let hasFirst = false;
  stage.onceSent("page", 0, 2, () => {
    stage.cutOneWay(2, 0);
    hasFirst = true;
  });
  stage.breakLink(0, 2);
  heal();
  stage.until("the first page is in flight", () => hasFirst);
  stage.pass(20);
}
