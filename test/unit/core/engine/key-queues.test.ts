/** However repeated requests are placed, every ticket gets its turn, and exactly once. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { KeyQueues, type Ticket } from "#core/engine/key-queues.ts";
import type { Request } from "#core/engine/request.ts";
import { forAll } from "../../../support/runner/for-all.ts";

const keys = fc.array(fc.constantFrom(..."abcde"), { minLength: 1, maxLength: 4 });
/** A number runs one of the tickets that are first everywhere. */
const step = fc.oneof(fc.nat(), fc.tuple(keys, fc.boolean()), fc.tuple(keys, fc.boolean()));

test("tickets never wait for each other in a circle", async () => {
  await forAll(500, [fc.array(step, { size: "medium" })], (steps) => {
    const queues = new KeyQueues();
    const first: Ticket[] = [];
    function run(at: number): void {
      for (const ticket of first.splice(at % first.length, 1)) {
        expect(ticket.behind).toBe(0);
        queues.remove(ticket, first);
      }
    }
    for (const one of steps) {
      if (typeof one === "number") run(one);
      else {
        const request = { keys: () => one[0], isRepeated: one[1] } as unknown as Request;
        const ticket = queues.add(request, 0, 0);
        if (ticket.behind === 0) first.push(ticket);
      }
    }
    while (first.length > 0) run(0);
    expect(queues.empty).toBe(true);
  });
});
