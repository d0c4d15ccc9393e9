/** Unit tests of the invariant checkers: what they must report and what they must allow. */
import { describe, expect, test } from "bun:test";
import type { Operation } from "#core/contracts/requests/operations.ts";
import { transactionOf } from "#core/contracts/requests/transaction.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import type { Process } from "#playground/simulation/machine.ts";
import { type Arrival, replay } from "../hot-keys/replay.ts";
import { InspectedDisk } from "../world/inspected-disk.ts";
import { Acknowledgements } from "./acknowledgements.ts";
import { findLoss } from "./final-state.ts";
import { ForgottenLeaders } from "./forgotten-leaders.ts";
import { type LoggedOperation, OperationLog } from "./operation-log.ts";
import { StateWatch } from "./state-watch.ts";
import type { Rule } from "./violation.ts";

/** A log for key "k", a checker for two nodes, and the list of violated rules. */
function setUp() {
  const broken: Rule[] = [];
  const log = new OperationLog(() => 0);
  const watch = new StateWatch({ nodes: 2, keys: ["k"], log, broken: (rule) => broken.push(rule) });
  const invoke = (kind: LoggedOperation["kind"]) =>
    log.invoked({ client: 0, key: "k", kind, length: 0 });
  const show = (slot: number, entry: Entry | "refused" | undefined, epoch = 1) =>
    watch.stepped({ slot, epoch, read: () => entry });
  const acknowledged = () => {
    const operation = invoke("write");
    log.returned(operation, "ok");
    return operation.value as string;
  };
  return { broken, log, watch, invoke, show, acknowledged };
}

function at(epoch: number, sequence: number, value?: string): Entry {
  return { key: "k", value, epoch, sequence };
}

describe("the visible-state checker", () => {
  test("tracks entries that are stored but not yet visible, even after a crash", () => {
    const { broken, watch, acknowledged } = setUp();
    const [shown, held] = [at(1, 1, acknowledged()), at(1, 2, acknowledged())];
    watch.stepped({ slot: 0, epoch: 1, read: () => shown, holds: () => held });
    watch.died(0);
    watch.stepped({ slot: 0, epoch: 1, read: () => "refused", holds: () => undefined });
    expect([watch.shownAt(0, "k"), watch.heldAt(0, "k")]).toEqual([shown, held]);
    expect(broken).toEqual([]);
  });

  test("allows newer values, purged tombstones and refused reads", () => {
    const { broken, show, acknowledged } = setUp();
    show(0, undefined);
    show(0, at(1, 1, acknowledged()));
    show(0, "refused");
    show(0, at(1, 2));
    show(0, undefined);
    show(0, at(1, 3, acknowledged()));
    expect(broken).toEqual([]);
  });

  test.each([
    ["a newer tombstone", at(1, 3), 1, []],
    ["an older tombstone", at(1, 1), 1, ["backwards"]],
    ["a newer value", at(1, 3, "1"), 1, ["backwards"]],
    ["a tombstone from the previous leader", at(1, 3), 2, ["backwards"]],
  ] as const)("checks a key that disappears after catch-up hid %s", (_, hidden, epoch, rules) => {
    const { broken, watch, show, acknowledged } = setUp();
    const shown = at(1, 2, acknowledged());
    watch.stepped({ slot: 0, epoch: 1, read: () => shown, holds: () => hidden });
    show(0, undefined, epoch);
    expect(broken).toEqual([...rules]);
  });

  test("reports an acknowledged value that disappears, even if the leader changes", () => {
    const { broken, show, acknowledged } = setUp();
    show(0, at(1, 1, acknowledged()));
    show(0, undefined, 2);
    expect(broken).toEqual(["backwards"]);
  });

  test("allows an unacknowledged value to disappear only when the leader changes", () => {
    const { broken, show, acknowledged, invoke } = setUp();
    const older = at(1, 1, acknowledged());
    const newer = at(1, 2, invoke("write").value);
    show(0, older);
    show(0, newer);
    show(0, older, 2);
    expect(broken).toEqual([]);
    show(1, older);
    show(1, newer);
    show(1, older);
    expect(broken).toEqual(["backwards"]);
  });

  test("notices a leader change during which reads were refused", () => {
    const { broken, show, acknowledged, invoke } = setUp();
    const older = at(1, 1, acknowledged());
    show(0, older);
    show(0, at(1, 2, invoke("write").value));
    show(0, "refused", 2);
    show(0, older, 2);
    expect(broken).toEqual([]);
  });

  test("allows only unacknowledged values to disappear in a crash", () => {
    const { broken, watch, show, acknowledged, invoke } = setUp();
    const older = at(1, 1, acknowledged());
    show(0, older);
    show(0, at(1, 2, invoke("write").value));
    watch.died(0);
    show(0, older);
    expect(broken).toEqual([]);
    show(0, at(1, 3, acknowledged()));
    watch.died(0);
    show(0, older);
    expect(broken).toEqual(["backwards"]);
  });

  test("reports a deleted value that returns after its tombstone is purged", () => {
    const { broken, show, acknowledged } = setUp();
    const dead = at(1, 1, acknowledged());
    show(0, dead);
    show(0, at(1, 2));
    show(0, undefined);
    show(0, dead);
    expect(broken).toEqual(["backwards"]);
  });

  test.each([
    [true, []],
    [false, ["backwards"]],
  ] as const)("lets a restart lose a write only if it was replayed (%p)", (isReplayed, rules) => {
    const { broken, show, acknowledged, invoke, log, watch } = setUp();
    const older = at(1, 1, acknowledged());
    const pending = invoke("write");
    show(0, older);
    show(0, at(1, 2, pending.value));
    watch.died(0);
    if (isReplayed) watch.replayed(pending);
    log.returned(pending, "ok");
    show(0, older);
    expect(broken).toEqual([...rules]);
  });

  test("reports an older value under a newer version", () => {
    const { broken, show, acknowledged } = setUp();
    const [older, newer] = [acknowledged(), acknowledged()];
    show(0, at(1, 1, older));
    show(0, at(1, 2, newer));
    show(0, at(2, 3, older), 2);
    expect(broken).toEqual(["backwards"]);
  });

  test("reports duplicate versions, unwritten values and values of another key", () => {
    const { broken, show, acknowledged, log } = setUp();
    show(0, at(1, 1, acknowledged()));
    show(1, at(1, 1, acknowledged()));
    expect(broken).toEqual(["version"]);
    show(0, at(1, 2, '"who"'));
    const other = log.invoked({ client: 0, key: "other", kind: "write", length: 0 });
    show(0, at(1, 3, other.value));
    expect(broken).toEqual(["version", "invented", "invented"]);
  });

  test("reports a refused write that is visible before or after the refusal", () => {
    const { broken, show, invoke, log, watch } = setUp();
    const [early, late] = [invoke("write"), invoke("write")];
    log.returned(early, "refused");
    watch.refused(early);
    show(0, at(1, 1, early.value));
    expect(broken).toEqual(["refused"]);
    show(0, at(1, 2, late.value));
    log.returned(late, "refused");
    watch.refused(late);
    expect(broken).toEqual(["refused", "refused"]);
  });
});

describe("an acknowledgement", () => {
  const answer = { entry: at(2, 5, '"w0"'), acks: 1, required: 1 };
  const operation = { invokedAtMs: 0 } as LoggedOperation;

  function came(held: (Entry | "lost" | undefined)[], leaders = ["node0.0"]): Rule[] {
    const broken: Rule[] = [];
    const acknowledgements = new Acknowledgements({
      nodes: held.length,
      heldAt: (slot) => held[slot],
      broken: (rule) => broken.push(rule),
    });
    for (const leader of leaders) {
      acknowledgements.came(leader, operation, answer);
    }
    return broken;
  }

  test("is valid if enough nodes hold, or may have held, the entry or a newer one", () => {
    expect(came([answer.entry, at(2, 6), undefined])).toEqual([]);
    expect(came([answer.entry, "lost", undefined])).toEqual([]);
  });

  test("is invalid if the other nodes hold only older entries", () => {
    expect(came([answer.entry, at(2, 4), at(1, 9)])).toEqual(["held"]);
  });

  test("must come from a single process in each epoch", () => {
    expect(came([answer.entry, answer.entry], ["node0.0", "node1.0"])).toEqual(["leaders"]);
  });
});

describe("the final state", () => {
  const change = (id: number, more: Partial<LoggedOperation>): LoggedOperation => ({
    id,
    client: 0,
    key: "k",
    kind: "write",
    value: `"w${id}"`,
    invokedAtMs: id,
    returnedAtMs: undefined,
    outcome: "ok",
    version: { epoch: 1, sequence: id },
    ...more,
  });
  const removal = (id: number, more: Partial<LoggedOperation> = {}) =>
    change(id, { kind: "delete", value: undefined, ...more });

  test("may show the last acknowledged write or a newer one of unknown outcome", () => {
    const operations = [change(1, {}), change(2, {}), change(3, { outcome: "unknown" })];
    expect(findLoss("k", '"w2"', operations)).toBeUndefined();
    expect(findLoss("k", '"w3"', operations)).toBeUndefined();
    expect(findLoss("k", '"w1"', operations)).toContain("has the older value w1");
    expect(findLoss("k", undefined, operations)).toContain("the key is absent");
  });

  test("may lack a key if a delete may have come last", () => {
    const unseen = removal(3, { outcome: "unknown", version: undefined });
    expect(findLoss("k", undefined, [change(1, {}), removal(2)])).toBeUndefined();
    expect(findLoss("k", undefined, [change(1, {}), unseen])).toBeUndefined();
    expect(findLoss("k", undefined, [removal(1), change(2, {})])).toContain("absent");
    expect(findLoss("k", '"w1"', [change(1, {}), removal(2)])).toContain("older value w1");
  });
});

describe("the replay of hot keys", () => {
  const request = (
    epoch: number,
    operation: Operation,
    result: string,
    forgotten = [2],
  ): Arrival => {
    const written = operation.do === "get" ? [] : ["h0"];
    const transaction = transactionOf(operation);
    const end = { is: "ok", results: [result], written, forgotten, atMs: 0 } as const;
    return { id: 0, epoch, transaction, expected: undefined, arrivedAtMs: 0, trustedAtMs: 0, end };
  };
  const add = (epoch: number, sum: string, forgotten?: number[]) =>
    request(epoch, { do: "increment", key: "h0", by: "1" }, sum, forgotten);
  const get = (value: string) => request(2, { do: "get", key: "h0" }, value);

  test("checks the reads of a forgotten leader against the state at that time", () => {
    expect(replay([add(1, "1"), get("1"), add(1, "2")])).toBeUndefined();
    expect(replay([add(1, "1"), get("2"), add(1, "2")])).toBeString();
    expect(replay([add(1, "1"), get("1"), add(1, "2"), get("1")])).toBeString();
  });

  test("lets an earlier leader go on only after the later one has lost its data", () => {
    expect(replay([add(1, "1"), get("1"), add(1, "2", [])])).toBeString();
    expect(replay([add(1, "1"), get("1"), add(1, "2", [1, 3])])).toBeString();
    expect(replay([add(1, "1"), get("1"), add(1, "2", []), add(1, "3")])).toBeString();
  });

  test("counts a leader as forgotten once its disk or its only copy in memory is gone", () => {
    const leaders = new ForgottenLeaders();
    const durable = { disk: new InspectedDisk(), process: {} as Process | undefined };
    const inMemory = { disk: undefined, process: {} as Process | undefined };
    leaders.elected(1, durable);
    leaders.elected(2, inMemory);
    expect(leaders.epochs).toEqual([]);
    durable.process = inMemory.process = undefined;
    expect(leaders.epochs).toEqual([2]);
    durable.disk = new InspectedDisk();
    expect(leaders.epochs).toEqual([1, 2]);
  });

  test("does not allow a leader that acknowledged a write to be forgotten", () => {
    expect(replay([add(1, "1"), add(2, "2"), add(1, "2")])).toBeString();
  });

  test("lets a key expire only if a wrong clock was trusted after its TTL was set", () => {
    const put = request(1, { do: "put", key: "h0", value: "1", ttlMs: 1e9 }, "stored with a TTL");
    const gone = { ...get("absent"), trustedAtMs: 1 };
    expect(replay([put, gone])).toBeUndefined();
    expect(replay([{ ...put, trustedAtMs: 1 }, gone])).toBeString();
    expect(replay([add(1, "1"), gone])).toBeString();
  });
});

test.each([
  [["a", "b"], []],
  [["a", "c"], ["version"]],
])("after a batch of %j, a and b with one version break %j", (batch, expected) => {
  const { log } = setUp();
  const broken: string[] = [];
  const keys = ["a", "b", "c"];
  const watch = new StateWatch({ nodes: 1, keys, log, broken: (rule) => broken.push(rule) });
  const entries = keys.map((key) => {
    const { value } = log.invoked({ client: 0, key, kind: "write", length: 0 });
    return { key, value, epoch: 1, sequence: 1 };
  });
  watch.batched(entries.filter(({ key }) => batch.includes(key)));
  const read = (key: string) => entries.slice(0, 2).find((entry) => entry.key === key);
  watch.stepped({ slot: 0, epoch: 1, read });
  expect(broken).toEqual(expected);
});
