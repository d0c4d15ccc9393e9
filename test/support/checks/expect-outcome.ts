/** Assertions on how a command or an HTTP request ended. */
import { expect } from "bun:test";
import type { Answer } from "../http/call.ts";
import type { Finished } from "../processes/kvnode-process.ts";

/** Its standard error must contain each string and match each regular expression. */
export function expectExit(finished: Finished, code: number, ...texts: (string | RegExp)[]): void {
  expect(finished).toMatchObject({ code });
  for (const text of texts) {
    if (typeof text === "string") expect(finished.stderr).toContain(text);
    else expect(finished.stderr).toMatch(text);
  }
}

/** Its body must have these fields, and may have others. */
export function expectAnswer(answer: Answer, status: number, body: object): void {
  expect({ status: answer.status, body: answer.body }).toMatchObject({ status, body });
}

/** The whole standard error of a command that refuses with one line. */
export const REFUSED = /^kvnode: [^\n]+\n$/;
