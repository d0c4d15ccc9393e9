/**
 * Variables that the runtime reads before any code of ours runs: only whoever starts a node can set
 * them, as the image and `kvnode cluster` do.
 */
export const RUNTIME_ENVIRONMENT = {
  // Freed memory stays with the process, which soon needs it again; giving it back and taking it
  // anew would cost some hundredths of a write's processor time.
  MIMALLOC_PURGE_DELAY: "-1",
  // One full collection after so many idle seconds, and none later. The runtime's later ones drop
  // compiled code, and a follower that was idle for two minutes is slow again (Bun's
  // GarbageCollectionController).
  BUN_IDLE_GC_SECONDS: "10",
} as const;
