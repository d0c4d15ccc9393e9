/** How the terms of a write are described in OpenAPI. */

/** A header that any write takes. */
export const IDEMPOTENCY_KEY = {
  name: "idempotency-key",
  in: "header",
  description:
    "1 to 64 visible characters, bare or in double quotes, new for each request. A repeated " +
    "request is applied once and gets the first response again. Remembered for 10 minutes.",
  example: "b1f6c1d2-7a6e-4f0e-9a57-0d2f3a9a1c55",
} as const;

/** A header of requests for one key. */
export const IF_MATCH = {
  name: "if-match",
  in: "header",
  description: "Only if the key has one of these versions, or with `*` any. Weak tags never match.",
  example: '"1.42"',
} as const;

/** Headers of writes to one key. */
export const PRECONDITION_HEADERS = [
  IF_MATCH,
  {
    name: "if-none-match",
    in: "header",
    description: "Only if the key has none of these versions, or with `*` does not exist.",
    example: "*",
  } as const,
  IDEMPOTENCY_KEY,
];

/** A text with a unit. */
export const TTL = {
  type: "string",
  nullable: true,
  description: "Time to live, with its unit; null for none.",
  example: "30s",
};

/** Refusals that only changes with terms know. */
export const PRECONDITION_ERRORS = [
  ...(["condition_failed", "upgrade_first", "settled_void", "key_reused"] as const),
];
