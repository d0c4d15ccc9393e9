/** `npm run model`: checks the model at each size, and prints its states and time. */
import { type Size, verify } from "./spin.ts";

const SIZES: readonly Size[] = [
  { N: 3, W: 0, ELECTIONS: 3, WRITES: 3, LOSSES: 0 },
  { N: 3, W: 1, ELECTIONS: 3, WRITES: 2, LOSSES: 2 },
  { N: 3, W: 2, ELECTIONS: 2, WRITES: 2, LOSSES: 2 },
  { N: 4, W: 1, ELECTIONS: 2, WRITES: 2, LOSSES: 1 },
  { N: 4, W: 2, ELECTIONS: 2, WRITES: 1, LOSSES: 2 },
  { N: 4, W: 3, ELECTIONS: 1, WRITES: 1, LOSSES: 2 },
  { N: 5, W: 1, ELECTIONS: 2, WRITES: 1, LOSSES: 1 },
  { N: 5, W: 2, ELECTIONS: 1, WRITES: 2, LOSSES: 1 },
];

for (const size of SIZES) {
  const startedMs = performance.now();
  const states = verify(size).toLocaleString("en-US");
  const seconds = Math.round((performance.now() - startedMs) / 1_000);
  process.stdout.write(`| ${Object.values(size).join(" | ")} | ${states} | ${seconds} s |\n`);
}
process.stdout.write("No acknowledged write was lost, and no discarded one returned.\n");
