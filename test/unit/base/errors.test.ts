/** Errors that come from other nodes, which may run a later release. */
import { expect, test } from "bun:test";
import { errorIn, errorToJson, type KvError, refusal, withOutcome } from "#base/errors.ts";

function laterError(fields: object, httpStatus?: number): KvError {
  return errorIn({ error: "over_quota", message: "Wait.", ...fields }, httpStatus) as KvError;
}

test.each([
  [{ status: 429, outcome: "refused" }, 429, "refused"],
  [{ status: 502, outcome: "indeterminate" }, 502, "indeterminate"],
  [{ status: 410 }, 410, undefined],
  [{ outcome: "refused" }, 409, "refused"],
  [{ outcome: "indeterminate" }, 504, "indeterminate"],
  [{}, 500, undefined],
  [{ status: 200, outcome: "refused" }, 409, "refused"],
  [{ status: "429", outcome: "refused" }, 409, "refused"],
  [{ outcome: "partial" }, 504, "indeterminate"],
])("an unknown code with %j has the status %d and the outcome %p", (fields, status, outcome) => {
  const error = laterError({ ...fields, quota: 5 });
  expect(error).toMatchObject({ code: "over_quota", message: "Wait.", status, outcome });
  expect(error.details).toEqual({ quota: 5 });
});

test("an unknown code keeps its HTTP status, in copies and at the next node", () => {
  const error = laterError({}, 503);
  expect(withOutcome(error)).toMatchObject({ status: 503, outcome: "refused" });
  expect(errorIn(errorToJson(error))?.status).toBe(503);
});

test("a known code has its own status, which is not sent, because 0.9 would show it", () => {
  expect(errorIn({ error: "too_large", message: "Less.", status: 400 })?.status).toBe(413);
  expect(JSON.stringify(errorToJson(refusal("too_large", "Less.")))).toBe(
    '{"error":"too_large","message":"Less.","outcome":"refused"}',
  );
});

test.each([
  [undefined],
  ["text"],
  [{ error: "over_quota" }],
  [{ error: "Not Found", message: "Route POST:/heartbeat not found" }],
])("%j is not an error of kvnode", (answer) => {
  expect(errorIn(answer)).toBeUndefined();
});
