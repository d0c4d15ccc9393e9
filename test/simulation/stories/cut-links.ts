/**
 * Tracks which links are cut. Cuts may overlap, so a link opens only when all of them have ended.
 */
import type { Route } from "../../../src/simulation/cuts.ts";

export class CutLinks {
  readonly #depth = new Map<string, number>();

  isCut({ from, to }: Route): boolean {
    return (this.#depth.get(`${from}→${to}`) ?? 0) > 0;
  }

  /** Applies a change and returns the links whose state actually changed. */
  change(does: "cut" | "open", ways: readonly Route[]): Route[] {
    return ways.filter((way) => {
      const name = `${way.from}→${way.to}`;
      const before = this.#depth.get(name) ?? 0;
      const after = before + (does === "cut" ? 1 : -1);
      this.#depth.set(name, after);
      return before === 0 || after === 0;
    });
  }
}
