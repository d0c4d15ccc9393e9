import { describe, expect, test } from "bun:test";
import type { Operation } from "#tools/lab/linearizability/history.ts";
import { Ledger } from "./ledger.ts";

type Recorded = readonly [
  outcome: Operation["outcome"],
  value: string | undefined,
  version?: string,
];

function ledgerOf(...recorded: readonly Recorded[]): Ledger {
  const ledger = new Ledger();
  for (const [outcome, value, version] of recorded) {
    const kind = value === undefined ? "delete" : "write";
    const operation = { client: 0, key: "k", kind, value, outcome, invokedAtMs: 0 } as const;
    const body = version === undefined ? "" : JSON.stringify({ version });
    ledger.note({ ...operation, returnedAtMs: 1 }, body);
  }
  return ledger;
}

const ABSENT = undefined;

describe("the ledger", () => {
  const finding = (
    recorded: readonly Recorded[],
    stored: readonly [value: string | undefined, version?: string],
  ) => ledgerOf(...recorded).check("k", { value: stored[0], version: stored[1] })?.finding;

  test("accepts the last acknowledged write, even with a later version", () => {
    const recorded: Recorded[] = [
      ["ok", "1", "1.1"],
      ["ok", "2", "1.2"],
    ];
    expect(finding(recorded, ["2", "1.2"])).toBeUndefined();
    expect(finding(recorded, ["2", "3.7"])).toBeUndefined();
  });

  test("detects an acknowledged write that is missing, reverted or has an older version", () => {
    const recorded: Recorded[] = [
      ["ok", "2", "1.10"],
      ["ok", "1", "1.9"],
    ];
    expect(finding(recorded, [ABSENT])).toBe("lost");
    expect(finding(recorded, ["1", "2.11"])).toBe("lost");
    expect(finding(recorded, ["2", "1.9"])).toBe("lost");
  });

  test("detects a lost acknowledged delete", () => {
    const recorded: Recorded[] = [
      ["ok", "1", "1.1"],
      ["ok", ABSENT, "1.2"],
    ];
    expect(finding(recorded, ["1", "2.3"])).toBe("lost");
    expect(finding(recorded, [ABSENT, "1.2"])).toBeUndefined();
    expect(finding(recorded, [ABSENT])).toBeUndefined();
  });

  test("accepts the value of an indeterminate write unless its version is older", () => {
    expect(
      finding(
        [
          ["ok", "1", "1.5"],
          ["unknown", "2"],
        ],
        ["2", "1.6"],
      ),
    ).toBeUndefined();
    expect(
      finding(
        [
          ["ok", "1", "1.5"],
          ["unknown", "2", "1.6"],
        ],
        ["2", "2.9"],
      ),
    ).toBeUndefined();
    expect(
      finding(
        [
          ["ok", "1", "1.5"],
          ["unknown", "2", "1.6"],
        ],
        ["1", "1.5"],
      ),
    ).toBeUndefined();
    expect(
      finding(
        [
          ["ok", "1", "1.5"],
          ["unknown", "2", "1.4"],
        ],
        ["2", "2.9"],
      ),
    ).toBe("lost");
    expect(finding([["unknown", "2"]], ["2", "1.1"])).toBeUndefined();
    expect(finding([["unknown", "2"]], [ABSENT])).toBeUndefined();
  });

  test("detects a refused write and a value that no client wrote", () => {
    expect(finding([["refused", "1"]], ["1", "1.1"])).toBe("visible refused");
    expect(finding([["refused", "1"]], [ABSENT])).toBeUndefined();
    expect(finding([["refused", "1"]], ["7", "1.1"])).toBe("lost");
  });
});
