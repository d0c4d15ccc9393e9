/**
 * Variables that the runtime reads before any kvnode code runs. Only the parent process can set
 * them, as the container image and `kvnode cluster` do.
 */
export const RUNTIME_ENVIRONMENT = {
  // Keeps freed memory in the process, which soon needs it again. Returning it to the system and
  // reallocating it would cost a few percent of a write's CPU time.
  MIMALLOC_PURGE_DELAY: "-1",
  // Runs one full collection after this many idle seconds, and no more. The runtime's later ones
  // discard compiled code, which makes a follower slow again after two idle minutes (see Bun's
  // GarbageCollectionController).
  BUN_IDLE_GC_SECONDS: "10",
} as const;
