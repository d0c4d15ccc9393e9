/**
 * Report 000: `POST /set`, `GET /get/{key with slashes}`, and its fields of `/status`. Every answer
 * says `success`; an error is a sentence. `GET /get/{key}` is report 002's too: it reads `found`.
 */
import { Elysia } from "elysia";
import type { KvService } from "../../api/service.ts";
import { formatVersion } from "../../entries/version.ts";
import type { StatusExtra } from "../admin/status.ts";
import { keyOfPath } from "../kv/keys.ts";
import { writeItem } from "../kv/transactions.ts";
import { answerLike, describeRoute, KEY_IN_PATH } from "../openapi/openapi.ts";
import { type HttpParts, keysFor } from "../parts.ts";
import { errorFields, jsonOf, jsonText, quote } from "../response/answers.ts";
import {
  answering,
  type ErrorForm,
  failures,
  ITEM_SCHEMA,
  isQuorumFailure,
  readItem,
} from "./shared.ts";

/** Most keys that the status shows. */
const STATUS_KEYS = 1000;
/** And about the most text, since a thousand values may be a gigabyte. */
const STATUS_TEXT = 4 * 1024 * 1024;

/** The calls of report 000. */
export function setGet(parts: HttpParts) {
  const { service } = parts;
  const node = quote(service.nodeId);

  const set = answering(parts, setError, async (request) => {
    const { key, value } = await readItem(request, parts);
    const { version, acks } = await writeItem(request, parts, { key, value });
    return jsonText(
      `{"success":true,"key":${quote(key)},"value":${value},"replicas":${acks},` +
        `"version":"${formatVersion(version)}","node":${node}}`,
    );
  });

  const get = answering(parts, getError, async (request) => {
    const key = keyOfPath(request.url, "/get/");
    const entry = await keysFor(request, parts).service.readLocal(key);
    if (entry?.value === undefined) {
      return jsonOf(noSuchKey(key), 404);
    }
    return jsonText(
      `{"success":true,"found":true,"key":${quote(key)},"value":${entry.value},` +
        `"version":"${formatVersion(entry)}","node":${node}}`,
    );
  });

  return new Elysia({ name: "set-get" })
    .post("/set", set, { parse: "none", detail: SET_DOC })
    .get("/get/*", get, { detail: GET_DOC });
}

function noSuchKey(key: string) {
  return { success: false, found: false, error: "There is no such key.", key };
}

const setError: ErrorForm = (error) => {
  const { error: code, ...rest } = errorFields(error);
  const fields = { ...rest, success: false, error: error.message, code };
  return [fields, isQuorumFailure(error) ? 500 : error.status];
};

const getError: ErrorForm = (error) => {
  const { error: code, ...rest } = errorFields(error);
  return [{ ...rest, success: false, found: false, error: error.message, code }, error.status];
};

const SET_DOC = describeRoute({
  tag: "report 000",
  summary: "Write a value (report 000)",
  description: "A failed quorum is 500 here; `outcome` says whether the write may survive.",
  body: { schema: ITEM_SCHEMA, example: { key: "greeting", value: "hello" } },
  answers: {
    200: answerLike("Acknowledged.", {
      success: true,
      key: "greeting",
      value: "hello",
      replicas: 3,
    }),
    ...failures(setError, {
      invalid_request: "Bad input.",
      not_leader: "Not the leader.",
      too_large: "The value is too large.",
      quorum_timeout: "The quorum failed.",
      stopping: "Not ready to serve.",
    }),
  },
});

const GET_DOC = describeRoute({
  tag: "report 000",
  summary: "Read what this node holds (reports 000 and 002)",
  parameters: [KEY_IN_PATH],
  answers: {
    200: answerLike("The value.", {
      success: true,
      found: true,
      key: "greeting",
      value: "hello",
      version: "1.42",
    }),
    404: answerLike("No such key.", noSuchKey("greeting"), ["success", "found", "error", "key"]),
    ...failures(getError, {
      invalid_request: "Bad input.",
      recovering: "Nothing known yet.",
    }),
  },
});

/** What report 000's clients read in `/status`: all data, up to a bound. */
export function statusData(service: KvService): StatusExtra {
  return {
    members({ withData }) {
      const { role, keys } = service.status();
      // The report knows two kinds of nodes.
      const type = role === "leader" ? role : "follower";
      const head = `"node_type":"${type}","data_count":${keys}`;
      if (!withData) return head;
      const data: string[] = [];
      let size = 0;
      for (const { key, value } of readableItems(service)) {
        const member = `${quote(key)}:${value}`;
        size += member.length;
        if (size > STATUS_TEXT) break;
        data.push(member);
      }
      return `${head},"data":{${data.join(",")}},"data_truncated":${data.length < keys}`;
    },
    example: {
      node_type: "leader",
      data_count: 1,
      data: { greeting: "hello" },
      data_truncated: false,
    },
  };
}

/** A node that knows nothing yet has a status all the same. */
function readableItems(service: KvService) {
  if (service.status().keys === 0) return [];
  const page = service.list({ prefix: "", after: null, limit: STATUS_KEYS });
  // Only a worker asks others for its list, and its status is another one.
  return page instanceof Promise ? [] : page.items;
}
