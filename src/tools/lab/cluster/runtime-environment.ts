/**
 * Variables that the runtime reads before any kvnode code runs. Only the parent process can set
 * them, as the container image and `kvnode cluster` do.
 */
export const RUNTIME_ENVIRONMENT = {
  // Returns freed memory to the system after this many ms. A busy node needs it again sooner, and
  // saves the page faults. With -1 it would never be returned, not even by a full collection.
  // The remaining faults come from MIMALLOC_PURGE_HOLES, but without it deletes free very little.
  MIMALLOC_PURGE_DELAY: "1000",
  // Runs one full collection after this many idle seconds, and no more. The runtime's later ones
  // discard compiled code, which makes a follower slow again after two idle minutes (see Bun's
  // GarbageCollectionController).
  BUN_IDLE_GC_SECONDS: "10",
} as const;
