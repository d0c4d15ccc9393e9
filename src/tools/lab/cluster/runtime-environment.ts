/**
 * Variables that the runtime reads before any kvnode code runs. Only the parent process can set
 * them, as the container image and `kvnode cluster` do.
 */
export const RUNTIME_ENVIRONMENT = {
  // The allocator returns freed memory to the system after this many ms. A busy node reuses it
  // sooner, which saves page faults. With -1 it would never be returned, not even by a full garbage
  // collection. The remaining page faults come from MIMALLOC_PURGE_HOLES, which stays on because
  // deletes would otherwise free very little.
  MIMALLOC_PURGE_DELAY: "1000",
  // Run one full collection after this many idle seconds, and no further ones. The runtime's later
  // idle collections discard compiled code, which makes a follower slow again after two idle
  // minutes (see Bun's GarbageCollectionController).
  BUN_IDLE_GC_SECONDS: "10",
} as const;

/**
 * Makes the runtime's last compiler tier wait about 16 times as long as usual. Each node compiles
 * the same code, which takes a third of the CPU time of a lab's first 40,000 writes. Its nodes
 * share one machine, and mostly stop before the faster code has repaid that.
 */
export const LATE_OPTIMIZATION = { BUN_JSC_thresholdForFTLOptimizeAfterWarmUp: "1000000" } as const;
