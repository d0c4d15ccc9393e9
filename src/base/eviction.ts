/** The values of EVICTION, which both the settings and the status list. */
export const EVICTION_POLICIES = ["none", "lru", "expiring-lru", "expiring"] as const;
