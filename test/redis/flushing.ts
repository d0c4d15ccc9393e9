/** Data and concurrent writes for the tests of flushes. */
import { expect } from "bun:test";
import { OK, times, type Wire } from "./wire.ts";

/** With this limit, the names of LARGE keys do not fit one request. */
export const MAX_MEMORY = "160MiB";
export const [SMALL, LARGE] = [100, 2_400];

export async function fill(wire: Wire, count: number): Promise<void> {
  for (let from = 0; from < count; from += SMALL) {
    const pairs = times(SMALL, (at) => [`old:${from + at}`.padEnd(12_000, "."), "1"]);
    expect(await wire.ask(["MSET", ...pairs.flat()])).toBe(OK);
  }
}

/** Stores pages with their tag until the flush has replied. No page may lose its tag. */
export async function expectWholeTransactions(flusher: Wire, writer: Wire): Promise<void> {
  let [reply, page] = ["", 0];
  const store = () =>
    writer.pipelined(["MULTI", `SET {c}page:${++page} x`, `SADD {c}tag {c}page:${page}`, "EXEC"]);
  await store();
  void flusher.ask("FLUSHDB").then((text) => (reply = text));
  while (reply === "") await store();
  await store();
  const pagesIn = async (line: string) =>
    (await flusher.ask(line)).match(/page:\d+/g)?.sort() ?? [];
  const pages = await pagesIn("KEYS *");
  expect(reply).toBe(OK);
  expect(pages).not.toContain("page:1");
  expect(await pagesIn("SMEMBERS {c}tag")).toEqual(pages);
  expect(await flusher.ask("DBSIZE")).toBe(`:${pages.length + 1}\r\n`);
}
