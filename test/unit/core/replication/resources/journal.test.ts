/** How long a turn lasts while it collects client writes. */
import { beforeEach, describe, expect, mock, test } from "bun:test";
import { silentLogger } from "#base/logging/log.ts";
import { Journal, type Participant } from "#core/replication/resources/journal.ts";
import { createMemoryStorage } from "#core/storage/memory.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";

let clock: VirtualClock;
let journal: Journal;
/** The event loop iteration in which each turn ended. */
let ends: number[];
let pass: number;
const participant: Participant = {
  takeChanges: () => {
    ends.push(pass);
    return [];
  },
  persisted: () => {},
  storageFailed: () => {},
};

beforeEach(() => {
  clock = new VirtualClock();
  journal = new Journal({
    storage: createMemoryStorage(),
    network: {},
    clock,
    logger: silentLogger,
  });
  ends = [];
  pass = 0;
});

/** Runs `count` event loop iterations. Each of the first `withWrites` adds a write. */
async function passes(count: number, withWrites: number): Promise<void> {
  for (pass = 1; pass <= count; pass++) {
    if (pass <= withWrites) journal.gather(participant);
    let over = false;
    clock.endOfTurn(() => {
      over = true;
    });
    await clock.runUntil(() => over, 0);
  }
}

describe("a turn that collects client writes", () => {
  test("ends with the first event loop iteration that adds no write", async () => {
    await passes(6, 1);
    expect(ends).toEqual([2]);
  });

  test("ends after three iterations, even if more writes arrive", async () => {
    await passes(7, 6);
    expect(ends).toEqual([3, 6]);
  });

  test("does not complete if the node has stopped in the meantime", async () => {
    journal.gather(participant);
    journal.stop();
    await passes(4, 0);
    expect(ends).toEqual([]);
  });

  test("is stored at once at a stop, and notifies nobody", async () => {
    const persisted = mock();
    journal.gather({ ...participant, persisted });
    journal.storeLastTurn();
    journal.stop();
    await passes(4, 0);
    expect(ends).toEqual([0]);
    expect(persisted).not.toHaveBeenCalled();
  });
});

test("any other turn ends in the iteration that started it", async () => {
  journal.schedule(participant);
  await passes(3, 0);
  expect(ends).toEqual([1]);
});

test("a change added while a turn is ending goes into the next turn", async () => {
  const again: Participant = {
    ...participant,
    takeChanges: () => {
      if (ends.length < 2) journal.gather(again);
      return participant.takeChanges();
    },
  };
  journal.gather(again);
  await passes(8, 0);
  expect(ends).toEqual([2, 4, 6]);
});
