/** How the page explains a failed request. */
import { describe, expect, test } from "bun:test";
import { failureNote } from "#server/console/net/requests.ts";

function reply(status: number, body: Readonly<Record<string, unknown>> = {}) {
  return { status, ok: false, text: "", body, ms: 1 };
}

const SENTENCE = { message: "The node says why." };

describe("a write", () => {
  test.each([
    [503, { ...SENTENCE, outcome: "refused" }, "refused: Refused. The node says why."],
    [
      504,
      { ...SENTENCE, outcome: "indeterminate" },
      "uncertain: Outcome unknown. The node says why.",
    ],
    [500, {}, "failed: Request failed. The server responded with status 500."],
  ])("with the response %p %j is explained as %p", (status, body, expected) => {
    const { tone, title, sentence } = failureNote(reply(status, body), { isWrite: true });
    expect(`${tone}: ${title} ${sentence}`).toBe(expected);
  });

  test("without a response is uncertain, because it may have been applied", () => {
    const { tone, sentence } = failureNote(reply(0), { isWrite: true });
    expect(tone).toBe("uncertain");
    expect(sentence).toContain("may or may not have been applied");
  });
});

describe("a read", () => {
  test("distinguishes a missing key from a failure", () => {
    const missing = reply(404, { error: "not_found", message: "There is no such key." });
    expect(failureNote(missing, { isWrite: false }).title).toBe("Not found.");
    expect(failureNote(reply(503, SENTENCE), { isWrite: false }).title).toBe("Request failed.");
  });

  test("without a response has simply failed", () => {
    expect(failureNote(reply(0), { isWrite: false }).tone).toBe("failed");
  });
});
