/** The error that stops a script. */

/** A script used more time or memory than it may. The script cannot catch this. */
export class BudgetExceeded extends Error {
  readonly budget: "time" | "memory";

  constructor(budget: "time" | "memory") {
    super(`The script exceeded its ${budget} budget.`);
    this.name = "BudgetExceeded";
    this.budget = budget;
  }
}
