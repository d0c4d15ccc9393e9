/**
 * Compatibility endpoints `POST /set` and `GET /get/{key}`, and the data fields of `/status`. Every
 * response has `success`, and `error` is a message instead of a code. Clients of `/put/{key}` also
 * use `GET /get/{key}`, and read its `found` field.
 */

import { printableKey } from "#base/encoding/binary-keys.ts";
import { KvError } from "#base/errors.ts";
import type { KvService } from "#core/contracts/interfaces/service.ts";
import { anyObject, flag, optional, text, whole } from "#core/contracts/schema.ts";
import { CHUNKED_ABOVE } from "#core/entries/formats/chunks.ts";
import { toJson } from "#core/entries/formats/value.ts";
import { formatVersion } from "#core/entries/formats/version.ts";
import type { StatusExtra } from "../admin/status.ts";
import { LOCAL_IN_QUERY, readByDefault } from "../kv/current-reads.ts";
import { writeItem } from "../kv/transactions.ts";
import { answerLike, KEY_IN_PATH } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { keyOfPath } from "../request/path.ts";
import { jsonOf, jsonText, keyField, quote } from "../response/answers.ts";
import { plainValueField } from "../response/transaction-text.ts";
import {
  bodyWith,
  type CompatDoc,
  dialect,
  type ErrorForm,
  ITEM,
  isQuorumFailure,
  KEY_READ,
  readItem,
  WRITE_WITH_500,
  withMessageAsError,
} from "./shared.ts";

const SAMPLE = { prefix: "", after: null, limit: 1000, values: false, isSample: true };
/** The approximate size limit of the data in `/status`. A thousand values can take a gigabyte. */
const STATUS_TEXT = 4 * 1024 * 1024;

export function setGet(parts: HttpParts) {
  const node = quote(parts.service.nodeId);

  async function set(request: Request): Promise<Response> {
    const { key, value } = await readItem(request, parts);
    const { version, acks } = await writeItem(request, parts, { key, value });
    return jsonText(
      `{"success":true,${keyField(key)},"value":${value},"replicas":${acks},` +
        `"version":"${formatVersion(version)}","node":${node}}`,
    );
  }

  async function get(request: Request): Promise<Response> {
    const key = keyOfPath(request.url, "/get/");
    const entry = await readByDefault(request, parts, key);
    parts.metrics.lookedUp(entry);
    if (entry?.value === undefined) return jsonOf(noSuchKey(key), 404);
    return jsonText(
      `{"success":true,"found":true,${keyField(key)},${plainValueField(entry)},` +
        `"version":"${formatVersion(entry)}","node":${node}}`,
    );
  }

  return [
    dialect(parts, "setGet", setError)("POST /set", SET_DOC, set),
    dialect(parts, "setGet", getError)("GET /get/*", GET_DOC, get),
  ];
}

function noSuchKey(key: string) {
  return { success: false, found: false, error: "There is no such key.", key };
}

const setError: ErrorForm = (error) => {
  return [withMessageAsError(error), isQuorumFailure(error) ? 500 : error.status];
};

const getError: ErrorForm = (error) => [withMessageAsError(error, { found: false }), error.status];

const SET_DOC: CompatDoc = {
  summary: "Write a value with /set",
  ...WRITE_WITH_500,
  body: bodyWith(ITEM),
  answer: answerLike("Acknowledged.", {
    success: true,
    key: "greeting",
    value: "hello",
    replicas: 3,
  }),
};

const GET_DOC: CompatDoc = {
  summary: "Read a value with /get",
  ...KEY_READ,
  parameters: [KEY_IN_PATH, LOCAL_IN_QUERY],
  answer: answerLike("The value.", {
    success: true,
    found: true,
    key: "greeting",
    value: "hello",
    version: "1.42",
  }),
  answers: {
    404: answerLike("No such key.", noSuchKey("greeting"), ["success", "found", "error", "key"]),
  },
};

/** The compatibility fields of `/status`, which include all data up to the limits above. */
export function statusData(service: KvService): StatusExtra {
  return {
    members({ withData }) {
      const { role, keys } = service.status();
      // Clients of these fields know only two roles.
      const type = role === "leader" ? role : "follower";
      const head = `"node_type":"${type}","data_count":${keys}`;
      const data = withData ? dataMembers(service, keys) : undefined;
      if (data === undefined) return head;
      return `${head},"data":{${data.join(",")}},"data_truncated":${data.length < keys}`;
    },
    fields: {
      node_type: text("leader", "For compatibility: `leader` or `follower`."),
      data_count: whole(1, "For compatibility: the same as `keys`."),
      data: optional(
        anyObject({ example: { greeting: "hello" } }),
        "Up to 1,000 keys with values of up to 16 KiB. Absent if the node refuses to read them, " +
          "or the user may not.",
      ),
      data_truncated: optional(flag(false)),
    },
  };
}

/**
 * Returns the JSON members of `data`. If local reads are refused, it returns undefined instead of
 * throwing, because the node must still report its status.
 */
function dataMembers(service: KvService, keys: number): string[] | undefined {
  const data: string[] = [];
  let size = 0;
  try {
    // Don't read an empty store: a follower that has not met its leader refuses reads, but clients
    // expect `data` from it.
    for (const item of keys === 0 ? [] : readableItems(service)) {
      const member = `${quote(printableKey(item.key))}:${toJson(item).value}`;
      size += member.length;
      if (size > STATUS_TEXT) break;
      data.push(member);
    }
    return data;
  } catch (error) {
    if (error instanceof KvError) return undefined;
    throw error;
  }
}

function* readableItems(service: KvService) {
  const here = service.here ?? service;
  const page = here.list(SAMPLE);
  // Only a worker reads keys asynchronously, and workers have their own status route.
  for (const { key, valueBytes = 0 } of page instanceof Promise ? [] : page.items) {
    const item = valueBytes > CHUNKED_ABOVE ? undefined : here.readLocal(key);
    if (item !== undefined && !(item instanceof Promise)) yield item;
  }
}
