/** The messages of etcd's JSON gateway. Bytes are in Base64, and 64-bit integers are strings. */

export interface KeyValue {
  readonly value?: string;
}

/** The gateway omits fields that are empty, zero or false. */
export interface RangeResponse {
  readonly header: { readonly cluster_id: string; readonly revision: string };
  readonly kvs?: readonly KeyValue[];
}

export interface TxnResponse {
  readonly header: RangeResponse["header"];
  readonly succeeded?: boolean;
  readonly responses?: readonly { readonly response_range?: RangeResponse }[];
}

export interface LeaseResponse {
  readonly ID: string;
  /** In seconds. It is missing if the lease has expired. */
  readonly TTL?: string;
}

export function encode(data: string | Buffer): string {
  return (typeof data === "string" ? Buffer.from(data) : data).toString("base64");
}

export function bytesOf({ value = "" }: KeyValue): Buffer {
  return Buffer.from(value, "base64");
}

export function put(key: string, value: string | Buffer, lease?: string): object {
  return { request_put: { key: encode(key), value: encode(value), lease } };
}

/** Deletes the keys from `from` up to, but not including, `to`. */
export function deleteRange(from: string, to: string): object {
  return { request_delete_range: { key: encode(from), range_end: encode(to) } };
}

/** A condition that the key has this value. Undefined means that it does not exist. */
export function hasValue(key: string, value: string | undefined): object {
  const test =
    value === undefined
      ? { target: "CREATE", create_revision: "0" }
      : { target: "VALUE", value: encode(value) };
  return { key: encode(key), result: "EQUAL", ...test };
}
