/** kvnode's HTTP API. Only status 200 counts as success, so reading a missing key fails. */
import type { KvnodeOptions } from "../load-spec.ts";
import type { Operation, Protocol } from "../protocol.ts";
import { type RequestParts, toRequest } from "../request.ts";
import { HttpCodec } from "./http-codec.ts";

type Parts = Omit<RequestParts, "host">;

export function kvnode({ token, readPath = "/kv/{key}" }: KvnodeOptions = {}): Protocol {
  return {
    encode(first, ...rest) {
      const parts = rest.length === 0 ? toSingle(first, readPath) : toBatch([first, ...rest]);
      return toRequest({ ...parts, host: "127.0.0.1", token });
    },
    codec: () => new HttpCodec({ keepBodies: false, requireOk: true }),
  };
}

function toSingle(operation: Operation, readPath: string): Parts {
  const { kind, key } = operation;
  if (kind === "get") return { method: "GET", path: readPath.replace("{key}", key) };
  const json = JSON.stringify(kind === "put" ? fieldsOf(operation) : { add: 1 });
  return { method: kind === "put" ? "PUT" : "PATCH", path: `/kv/${key}`, json };
}

function toBatch(operations: readonly Operation[]): Parts {
  const steps = operations.map((operation) => {
    if (operation.kind === "put") return { put: operation.key, ...fieldsOf(operation) };
    return operation.kind === "get" ? { get: operation.key } : { add: operation.key, by: 1 };
  });
  return { method: "POST", path: "/batch", json: JSON.stringify({ do: steps }) };
}

function fieldsOf({ value, json, ttlSeconds }: Extract<Operation, { kind: "put" }>) {
  const ttl = ttlSeconds === undefined ? undefined : `${ttlSeconds}s`;
  return { value: json ? (JSON.parse(value) as unknown) : value, ttl };
}
