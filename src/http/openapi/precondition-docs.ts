/** The OpenAPI descriptions of preconditions, idempotency keys and TTLs. */

/** Accepted by every write. */
export const IDEMPOTENCY_KEY = {
  name: "idempotency-key",
  in: "header",
  description:
    "1 to 64 visible characters, bare or in double quotes, new for each request. A repeated " +
    "request is applied once and gets the first response again. Remembered for 10 minutes.",
  example: "b1f6c1d2-7a6e-4f0e-9a57-0d2f3a9a1c55",
} as const;

/** Accepted by single-key requests. */
export const IF_MATCH = {
  name: "if-match",
  in: "header",
  description:
    "Proceed only if the key has one of these versions, or with `*`, if it exists. Weak tags " +
    "never match.",
  example: '"1.42"',
} as const;

/** Accepted by single-key writes. */
export const PRECONDITION_HEADERS = [
  IF_MATCH,
  {
    name: "if-none-match",
    in: "header",
    description:
      "Proceed only if the key has none of these versions, or with `*`, if it does not exist.",
    example: "*",
  } as const,
  IDEMPOTENCY_KEY,
];

/** A duration string with a unit. */
export const TTL = {
  type: "string",
  nullable: true,
  description: "Time to live, with its unit; null for none.",
  example: "30s",
};

/** Errors that only writes with a precondition, TTL or idempotency key can return. */
export const PRECONDITION_ERRORS = [
  ...(["condition_failed", "upgrade_first", "settled_void", "key_reused"] as const),
];
