import { expect, test } from "bun:test";
import { INTERNAL_PREFIX } from "#core/entries/keys/internal-keys.ts";
import { Replica } from "#core/entries/replica.ts";
import { listPage } from "#core/routing/list-page.ts";
import { TurnClock } from "../../../support/stand-ins/turn-clock.ts";

const keyAt = (index: number) => String(index).padStart(5, "0");

/** Lists every page of keys with these values, where each key takes `keyMs`. */
function pagesOf(values: readonly (string | undefined)[], limit: number, keyMs: number) {
  const clock = new TurnClock();
  function* walk(after: string | null) {
    for (let index = Number(after ?? -1) + 1; index < values.length; index++) {
      clock.spend(keyMs);
      yield { key: keyAt(index), value: values[index], epoch: 1, sequence: 1 };
    }
  }
  const pages: { keys: number[]; tookMs: number }[] = [];
  let after: string | null = null;
  do {
    const beganAtMs = clock.nowMs();
    const { items, next } = listPage([() => walk(after)], { prefix: "", after, limit }, clock);
    pages.push({ keys: items.map(({ key }) => Number(key)), tookMs: clock.nowMs() - beganAtMs });
    after = next;
  } while (after !== null);
  return pages;
}

test("a long run of deleted keys ends a page in time, and no key is lost", () => {
  const values = Array.from({ length: 20_001 }, (_, at) => (at % 10_000 === 0 ? "1" : undefined));
  const pages = pagesOf(values, 100, 1 / 64);
  expect(pages.flatMap(({ keys }) => keys)).toEqual([0, 10_000, 20_000]);
  expect(Math.max(...pages.map(({ tookMs }) => tookMs))).toBeLessThan(30);
});

test("a page with few deleted keys is full, however slow the machine is", () => {
  const values = Array.from({ length: 200 }, (_, at) => (at % 2 === 0 ? "1" : undefined));
  expect(pagesOf(values, 50, 100).map(({ keys }) => keys.length)).toEqual([50, 50]);
});

test("large values end a page early", () => {
  const values = Array<string>(20).fill("x".repeat(1024 * 1024));
  expect(pagesOf(values, 1_000, 0).map(({ keys }) => keys.length)).toEqual([8, 8, 4]);
});

test("a walk shows the live client keys on both sides of the internal ones", () => {
  const replica = new Replica();
  const visible = ["\u0000a", "\u0000kvnode\u0001", "b"];
  const internal = ["", ...["a", "b", "\u{10ffff}", "\u{10ffff}z"].map((n) => INTERNAL_PREFIX + n)];
  for (const [index, key] of ["a", ...visible, ...internal].entries()) {
    replica.apply({ key, value: key === "a" ? undefined : "1", epoch: 1, sequence: index + 1 });
  }
  expect([...replica.walk({ prefix: "", after: null })].map(({ key }) => key)).toEqual(visible);
});
