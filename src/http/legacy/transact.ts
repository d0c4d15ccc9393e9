/** `POST /transact`: how nodes of the second release forward Redis commands. */
import { Elysia } from "elysia";
import { checkKey } from "../../api/keys.ts";
import { fromOldTransaction, type OldTransaction, toOldAnswer } from "../../api/legacy/transact.ts";
import { BATCH_BYTES_MAX } from "../../api/transaction.ts";
import { ANY_OBJECT, answerLike, describeRoute } from "../openapi/openapi.ts";
import { type HttpParts, keysFor } from "../parts.ts";
import { checkValue, invalidRequest, readBody } from "../request/body.ts";
import { strictQuery } from "../request/query.ts";
import { jsonOf } from "../response/answers.ts";
import { createValidator } from "./transact-schema.ts";

/** Maximum growth of a Redis command in this body, where values are JSON text nested in JSON. */
const GROWTH_MAX = 8;

/** Served by every node that stores keys. */
export function transact(parts: HttpParts) {
  const { maxValueBytes, service } = parts;
  const limits = { ...parts, maxValueBytes: GROWTH_MAX * (BATCH_BYTES_MAX + maxValueBytes) };
  // Compiled on first use, because most nodes never need it.
  let validator: ReturnType<typeof createValidator> | undefined;
  return new Elysia({ name: "transact" }).post(
    "/transact",
    async ({ request }) => {
      strictQuery(request.url, []);
      const body = parse(await readBody(request, limits));
      validator ??= createValidator();
      if (!validator.Check(body)) throw invalidTransaction();
      const asked = fromOldTransaction(checked(body as OldTransaction, maxValueBytes));
      const transaction = { ...asked, valuesOnly: true };
      const timing = parts.slow.timingOf(request);
      const answer = await keysFor(request, parts).service.execute(transaction, timing);
      return jsonOf({ ...toOldAnswer(answer), node: answer.node ?? service.nodeId });
    },
    { parse: "none", detail: DOC },
  );
}

/** Without PEER_SECRET any client can call this, so keys and values get the usual validation. */
function checked(transaction: OldTransaction, maxValueBytes: number): OldTransaction {
  if (transaction.conditions.length + transaction.operations.length === 0)
    throw invalidTransaction();
  for (const { key } of transaction.conditions) checkKey(key);
  const operations = transaction.operations.map((operation) => {
    checkKey(operation.key);
    if (operation.do !== "put" && operation.do !== "append") return operation;
    const text = parse(operation.value);
    if (typeof text !== "string") throw invalidTransaction();
    if (operation.raw && Buffer.from(text, "base64").toString("base64") !== text)
      throw invalidTransaction();
    const value = checkValue(JSON.stringify(text), maxValueBytes);
    return { ...operation, value, bytesMax: maxValueBytes };
  });
  return { ...transaction, operations };
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw invalidTransaction();
  }
}

function invalidTransaction() {
  return invalidRequest(
    "The body is not a valid forwarded transaction; clients should use POST /batch.",
  );
}

const DOC = describeRoute({
  tag: "cluster",
  summary: "Run a Redis command forwarded by another node",
  description: "Internal: only for nodes, and the format may change. Clients use `POST /batch`.",
  body: {
    schema: ANY_OBJECT,
    example: { conditions: [], operations: [{ do: "get", key: "greeting" }], lenient: true },
  },
  answers: { 200: answerLike("Done.", { node: "leader", results: [{ key: "greeting" }] }) },
  errors: [
    "invalid_request",
    "not_leader",
    "condition_failed",
    "wrong_type",
    "too_large",
    "quorum_timeout",
  ],
});
