/** Extracting the value from a request body, which nearly every write does. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { KvError } from "#base/errors.ts";
import { checkValue, onlyFields, parseFields, valueOfBody } from "#server/http/request/body.ts";
import { forAll } from "../support/runner/for-all.ts";
import { cases } from "../support/runner/tier.ts";

const PLAIN = ['""', '"a"', '"a b~!"', '":}"', '"{1e999}"', '"12345678901234567890"'];

test.each(PLAIN)("a plain string is read the same in any body format: %s", (value) => {
  for (const body of [`{"value":${value}}`, `{"value": ${value}}`, ` { "value" : ${value} } `]) {
    expect(valueOfBody(body, 100)).toBe(value);
  }
});

const NOT_PLAIN = ['"a"b"', '"a\\"', '"a\n"', '"a","value":"b"', '"\\x"', '"'];

test.each(NOT_PLAIN)(
  "a body that only resembles a plain string is fully validated: %j",
  (value) => {
    const body = `{"value":${value}}`;
    let parsed: { value: string } | undefined;
    try {
      parsed = JSON.parse(body);
    } catch {
      // Invalid JSON, which must be rejected below.
    }
    if (parsed === undefined) {
      expect(outcomeOf(() => valueOfBody(body, 100))).toStartWith("invalid_request ");
    } else {
      expect(JSON.parse(valueOfBody(body, 100))).toBe(parsed.value);
    }
  },
);

test("the size limit also applies to plain strings", () => {
  expect(valueOfBody('{"value":"12"}', 2)).toBe('"12"');
  expect(outcomeOf(() => valueOfBody('{"value":"123"}', 2))).toStartWith("too_large ");
});

test.each(["\u00a0", "\f", "\v", "\ufeff", "\u2028", "\u3000"])(
  "a body with whitespace that JSON does not allow is rejected: %j",
  (space) => {
    for (const body of [
      `${space}{"value":1}`,
      `{${space}"value":1}`,
      `{"value"${space}:1}`,
      `{"value":${space}1}`,
      `{"value":1${space}}`,
      `{"value":1}${space}`,
    ]) {
      expect(outcomeOf(() => valueOfBody(body, 100))).toStartWith("invalid_request ");
    }
  },
);

/** Returns the value's text, or the error's code and message. */
function outcomeOf(read: () => string): string {
  try {
    return `taken ${read()}`;
  } catch (error) {
    if (error instanceof KvError) return `${error.code} ${error.message}`;
    throw error;
  }
}

/** The reference implementation, without any fast paths. */
function readSlowly(text: string, maxValueBytes: number): string {
  const fields = parseFields(text);
  onlyFields(fields, ["value"]);
  const value = fields.get("value");
  if (value === undefined) return valueOfBody("{}", maxValueBytes);
  return checkValue(value, maxValueBytes);
}

const space = fc.constantFrom("", "", "", " ", "\n", "\t\r ", "\u00a0", "\f", "\ufeff");
const name = fc.constantFrom('"value"', '"value"', '"\\u0076alue"', '"valeu"', '"__proto__"', "");
const text = fc.oneof(
  fc.json(),
  fc.string({ unit: "binary", maxLength: 80 }).map((each) => JSON.stringify(each)),
  fc.string({ maxLength: 20 }).map((each) => `"${each}"`),
  fc.constantFrom("1e400", "12345678901234567890", "-0", "1e-400", "0.1e1", "01", "", '"\\ud800"'),
  fc.integer({ min: 510, max: 515 }).map((depth) => "[".repeat(depth) + "]".repeat(depth)),
);
const member = fc.tuple(space, name, space, fc.constantFrom(":", ":", ":", ","), space, text);
const body = fc
  .tuple(
    space,
    fc.array(
      member.map((parts) => parts.join("")),
      { maxLength: 3 },
    ),
    space,
    fc.constantFrom("}", "}", "}", "}}", "} x", "", "},"),
    space,
  )
  .map(([before, members, within, end, behind]) =>
    [before, "{", members.join(","), within, end, behind].join(""),
  );

test("the fast paths agree with the reference implementation on every body", async () => {
  await forAll(cases(2_000), [body, fc.constantFrom(10, 60, 2_000)], (each, maxValueBytes) => {
    const outcome = outcomeOf(() => valueOfBody(each, maxValueBytes));
    expect(outcome).toBe(outcomeOf(() => readSlowly(each, maxValueBytes)));
  });
});
