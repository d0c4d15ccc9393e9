/** `POST /transact`: how nodes of 0.2 forward Redis commands. */
import { getSchemaValidator, t } from "elysia";
import { tryParse } from "#base/json-text.ts";
import { checkKey } from "#core/contracts/keys.ts";
import {
  fromOldTransaction,
  type OldTransaction,
  toOldAnswer,
} from "#core/contracts/legacy/transact.ts";
import { KEY_STATES } from "#core/contracts/operations.ts";
import { BATCH_BYTES_MAX, TTL_MS_MAX } from "#core/contracts/transaction.ts";
import { answerLike, type RouteDoc } from "../openapi/openapi.ts";
import { type HttpParts, keysFor } from "../parts.ts";
import { checkValue, invalidRequest, readBody } from "../request/body.ts";
import { jsonOf } from "../response/answers.ts";
import { route } from "../route.ts";

/** Maximum growth of a Redis command in this body, where values are JSON text nested in JSON. */
const GROWTH_MAX = 8;

/** Served by every node that stores keys. */
export function transact(parts: HttpParts) {
  const { maxValueBytes, service } = parts;
  const limits = { ...parts, encodedBytesMax: GROWTH_MAX * BATCH_BYTES_MAX + 3 * maxValueBytes };
  // Compiled on first use, because most nodes never need it.
  let validator: ReturnType<typeof createValidator> | undefined;
  return route("POST /transact", DOC, async (request) => {
    const body = tryParse(await readBody(request, limits));
    validator ??= createValidator();
    if (!validator.Check(body)) throw invalidTransaction();
    const asked = fromOldTransaction(checked(body as OldTransaction, maxValueBytes));
    const transaction = { ...asked, valuesOnly: true };
    const timing = parts.slow.timingOf(request);
    const answer = await keysFor(request, parts).service.execute(transaction, timing);
    return jsonOf({ ...toOldAnswer(answer), node: answer.node ?? service.nodeId });
  });
}

/** Without PEER_SECRET any client can call this, so keys and values get the usual validation. */
function checked(transaction: OldTransaction, maxValueBytes: number): OldTransaction {
  if (transaction.conditions.length + transaction.operations.length === 0)
    throw invalidTransaction();
  for (const { key } of transaction.conditions) checkKey(key);
  const operations = transaction.operations.map((operation) => {
    checkKey(operation.key);
    if (operation.do !== "put" && operation.do !== "append") return operation;
    const text = tryParse(operation.value);
    if (typeof text !== "string") throw invalidTransaction();
    if (operation.raw && Buffer.from(text, "base64").toString("base64") !== text)
      throw invalidTransaction();
    const value = checkValue(JSON.stringify(text), maxValueBytes);
    return { ...operation, value, bytesMax: maxValueBytes };
  });
  return { ...transaction, operations };
}

function invalidTransaction() {
  return invalidRequest(
    "The body is not a valid forwarded transaction; clients should use POST /batch.",
  );
}

const DOC: RouteDoc = {
  tag: "internal",
  summary: "Run a Redis command forwarded by another node",
  description: "Internal: only for nodes, and the format may change. Clients use `POST /batch`.",
  body: {
    example: { conditions: [], operations: [{ do: "get", key: "greeting" }], lenient: true },
  },
  answer: answerLike("Done.", { node: "leader", results: [{ key: "greeting" }] }),
  errors: [
    "invalid_request",
    "not_leader",
    "condition_failed",
    "wrong_type",
    "too_large",
    "quorum_timeout",
  ],
};

function createValidator() {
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
