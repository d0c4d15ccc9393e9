/** Accounts between which batches move money: in every state of the store the total is the same. */

export const ACCOUNTS = Array.from({ length: 8 }, (_, index) => `{bank}/${index}`);
export const BALANCE = 100;
export const TOTAL = ACCOUNTS.length * BALANCE;

/** The additions of the n-th transfer. Consecutive transfers often share one account. */
export function transfer(n: number): { readonly key: string; readonly by: number }[] {
  const from = n % ACCOUNTS.length;
  const to = (from + 1 + (n % (ACCOUNTS.length - 1))) % ACCOUNTS.length;
  const amount = 1 + (n % 50);
  return [
    { key: ACCOUNTS[from]!, by: -amount },
    { key: ACCOUNTS[to]!, by: amount },
  ];
}

/** A watcher's copy of the accounts. */
export class Ledger {
  /** The distinct totals that it held outside gaps. */
  readonly totals = new Set<number>();
  readonly balances = new Map<string, number>();
  gaps = 0;
  caughtUp = false;

  take(type: string, changes: readonly { readonly key: string; readonly value?: unknown }[]): void {
    if (type === "reset") this.balances.clear();
    if (type === "caught-up") this.caughtUp = true;
    if (type === "catching-up") {
      this.caughtUp = false;
      this.gaps += 1;
    }
    for (const { key, value } of changes) this.balances.set(key, Number(value));
    if (this.caughtUp) this.totals.add([...this.balances.values()].reduce((a, b) => a + b, 0));
  }
}
