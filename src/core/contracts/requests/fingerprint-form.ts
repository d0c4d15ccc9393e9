/**
 * The form in which operations enter the fingerprint of a request with an idempotency key.
 * Fingerprints are stored, and a retry after an upgrade must have the same one, so this form must
 * never change. Values are JSON text with a flag for base64.
 */

import type { JsonValue } from "#base/encoding/value-bytes.ts";
import type { LoadedHistory } from "../../entries/collections/stream-history.ts";
import { toJson } from "../../entries/formats/value.ts";
import type { Operation } from "./operations.ts";

type WithJson<T> = T extends { readonly value: string } ? Omit<T, "type"> & JsonValue : T;

type FingerprintForm = WithJson<Exclude<Operation, { readonly do: "increment" | "compare" }>>;

/** Keep the order of the fields, because it is part of the fingerprint. */
export function toFingerprintForm(operation: Operation): FingerprintForm {
  const { key } = operation;
  switch (operation.do) {
    case "put": {
      const { value, type, ttlMs, keepsTtl } = operation;
      const json = toJson({ value: value.toString(), type });
      return { do: "put", key, ...json, ttlMs, keepsTtl: keepsTtl || undefined };
    }
    case "append":
      return { do: "append", key, ...toJson(operation), bytesMax: operation.bytesMax };
    case "get":
    case "watch":
      return { do: "get", key };
    case "increment":
      return { do: "add", key, by: Number(operation.by) };
    case "load": {
      const { history, ttlMs, ...load } = operation;
      return { ...load, lastId: history && historyText(history), ttlMs } as FingerprintForm;
    }
    default:
      return operation as FingerprintForm;
  }
}

function historyText({ lastId, entriesAdded, maxDeletedId }: LoadedHistory): string {
  return entriesAdded === undefined ? lastId : `${lastId},${entriesAdded},${maxDeletedId}`;
}
