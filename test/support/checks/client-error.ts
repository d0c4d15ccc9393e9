/** Captures the typed error of a client call. */
import { expect } from "bun:test";
import { KvnodeError } from "#tools/client/connect.ts";

/** The error that the call rejects with. */
export async function errorOf(call: Promise<unknown>): Promise<KvnodeError> {
  const error = await call.then(
    () => undefined,
    (thrown: unknown) => thrown,
  );
  expect(error).toBeInstanceOf(KvnodeError);
  return error as KvnodeError;
}
