/**
 * Conditional writes. Each connection replaces its own key, provided that the key still has the
 * version from the previous response; its first write is unconditional. These requests cannot be
 * encoded in advance.
 */
import type { Answer, Codec, Operation, Protocol } from "../protocol.ts";
import { toRequest } from "../request.ts";
import { callOf, GrpcCodec } from "./etcd-grpc.ts";
import { outcomeOf, replacement } from "./etcd-messages.ts";
import { HttpCodec } from "./http-codec.ts";

const HOST = "127.0.0.1";
const TXN_PATH = "/etcdserverpb.KV/Txn";
const VERSION = /"version":"([^"]+)"/;

/** kvnode's `PUT` with `If-Match`. */
export function kvnodeConditional(): Protocol {
  return onOwnKeys((key) => new KvnodeCodec(key));
}

/** An etcd transaction that compares the key's mod_revision and then puts. */
export function etcdConditional(): Protocol {
  return onOwnKeys((key) => new EtcdCodec(key));
}

function onOwnKeys(begin: (key: string) => Codec): Protocol {
  let connections = 0;
  return {
    encode: (operation: Operation) =>
      Buffer.from(operation.kind === "put" ? operation.value : operation.key),
    codec: () => begin(`own-${connections++}`),
  };
}

class KvnodeCodec implements Codec {
  readonly #path: string;
  readonly #http = new HttpCodec({ keepBodies: true, requireOk: true });
  #version: string | undefined;

  constructor(key: string) {
    this.#path = `/kv/${key}`;
  }

  prepare(value: Uint8Array): Uint8Array {
    const json = `{"value":"${Buffer.from(value).toString("latin1")}"}`;
    const ifMatch = this.#version;
    const condition = ifMatch === undefined ? {} : { ifMatch };
    return toRequest({ method: "PUT", path: this.#path, host: HOST, json, ...condition });
  }

  feed(chunk: Buffer): Answer | undefined {
    const answer = this.#http.feed(chunk);
    if (answer !== undefined) this.#version = VERSION.exec(answer.body)?.[1];
    return answer;
  }
}

class EtcdCodec implements Codec {
  readonly #key: string;
  readonly #grpc = new GrpcCodec();
  readonly hello = this.#grpc.hello;
  #revision: number | undefined;

  constructor(key: string) {
    this.#key = key;
  }

  prepare(value: Uint8Array): Uint8Array {
    const message = replacement({ key: this.#key, value, revision: this.#revision });
    return this.#grpc.prepare(callOf(TXN_PATH, message));
  }

  feed(chunk: Buffer): Answer | undefined {
    const answer = this.#grpc.feed(chunk);
    if (answer === undefined || answer.failure !== undefined) return answer;
    const { revision, succeeded } = outcomeOf(this.#grpc.message);
    this.#revision = succeeded ? revision : undefined;
    if (succeeded) return answer;
    return {
      status: 0,
      body: "the key has another revision",
      last: answer.last,
      failure: "wrong",
    };
  }

  takeOutgoing(): Uint8Array | undefined {
    return this.#grpc.takeOutgoing();
  }
}
