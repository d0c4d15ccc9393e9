/** The schema of the body of `POST /transact`; see transact.ts. */

import { getSchemaValidator, t } from "elysia";
import { KEY_STATES } from "../../api/operations.ts";
import { TTL_MS_MAX } from "../../api/transaction.ts";

export function createValidator() {
  const closed = { additionalProperties: false };
  const between = (minimum: number, maximum: number) =>
    t.Number({ minimum, maximum, multipleOf: 1 });
  const count = between(0, Number.MAX_SAFE_INTEGER);
  const [key, flag, ttlMs] = [t.String(), t.Optional(t.Literal(true)), between(0, TTL_MS_MAX)];
  const stored = { value: t.String(), raw: flag };
  const fields = {
    get: {},
    delete: {},
    put: { ...stored, ttlMs: t.Optional(ttlMs), keepsTtl: flag },
    append: { ...stored, bytesMax: count },
    add: { by: between(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER) },
    addDecimal: { by: t.String() },
    renew: { ttlMs: t.Union([ttlMs, t.Null()]) },
    test: {
      is: t.Union(KEY_STATES.map((is) => t.Literal(is))),
      ttlMs: t.Optional(ttlMs),
      guards: count,
    },
  };
  const operations = Object.entries(fields).map(([name, own]) => {
    return t.Object({ do: t.Literal(name), key, ...own }, closed);
  });
  const condition = {
    key,
    version: t.Optional(t.String()),
    exists: t.Optional(t.Boolean()),
    unchangedSince: t.Optional(count),
  };
  const transaction = {
    conditions: t.Array(t.Object(condition, closed)),
    operations: t.Array(t.Union(operations)),
    lenient: t.Literal(true),
    holdersOf: t.Optional(count),
  };
  return getSchemaValidator(t.Object(transaction, closed));
}
