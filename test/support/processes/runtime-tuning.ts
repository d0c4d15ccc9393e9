/** Passes on the variables with which a parallel run saves CPU time. See scripts/tests.mjs. */

type Env = Readonly<Record<string, string>>;

/** Among a node's settings, this keeps the runtime's defaults for a test that judges memory. */
export const MEMORY_AS_SHIPPED = { TEST_MEMORY_AS_SHIPPED: "1" };

const LATE_JIT = inherited(/^BUN_JSC_threshold/);
const LATE_CLEANUP = inherited(/^(BUN_GC_TIMER_DISABLE|BUN_JSC_largeHeapSize|MIMALLOC_PURGE_)/);

/** A node with a memory limit reacts to its resident memory, so it keeps the defaults too. */
export function tuningFor(args: readonly string[], env: Env = {}): Env {
  const hasLimit = [...args, ...Object.keys(env)].some((word) => /max.?memory/i.test(word));
  return hasLimit || env.TEST_MEMORY_AS_SHIPPED ? LATE_JIT : { ...LATE_JIT, ...LATE_CLEANUP };
}

function inherited(names: RegExp): Env {
  const variables = Object.entries(process.env).filter(([name]) => names.test(name));
  return Object.fromEntries(variables) as Env;
}
