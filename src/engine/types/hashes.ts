/** Hashes: a member's name is the field. */
import type { Failure } from "../../api/result.ts";
import { Collection } from "../collections/collection.ts";
import type { View } from "../view.ts";
import { decimalSum, sum } from "./counters.ts";

export class Hash extends Collection {
  readonly #view: View;

  constructor(view: View, key: string) {
    super(view, key, "hash");
    this.#view = view;
  }

  /** Adds a 64-bit integer to a field, which counts as 0 if it is absent. */
  increment(field: string, by: string): { total: string } | Failure {
    const value = this.get(field);
    const total = sum(value === undefined ? undefined : { value, type: "string" }, by, this.#view);
    return typeof total === "string" ? total : this.#store(field, String(total));
  }

  /** Like `increment`, for a decimal number. */
  addDecimal(field: string, by: string): { total: string } | Failure {
    const result = decimalSum(this.get(field) ?? "0", by, this.#view);
    return typeof result === "string" ? result : this.#store(field, result.total);
  }

  #store(field: string, total: string): { total: string } {
    this.set(field, total);
    return { total };
  }
}
