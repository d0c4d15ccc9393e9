/** Plain puts and deletes through a service, with answers that name the entry they wrote. */
import type { Writes } from "#core/contracts/interfaces/service.ts";
import { type TransactionAnswer, transactionOf } from "#core/contracts/requests/transaction.ts";
import type { Entry } from "#core/entries/formats/entry.ts";

/** An acknowledged put, or a delete that wrote a tombstone. */
export interface WriteAnswer extends Omit<TransactionAnswer, "version" | "results" | "span"> {
  readonly entry: Entry;
}

/** An acknowledged delete. */
export interface RemoveAnswer extends Omit<WriteAnswer, "entry"> {
  readonly existed: boolean;
  /** The key's new or earlier tombstone, or undefined if the key has no entry. */
  readonly entry: Entry | undefined;
}

/** Like `execute`, it may throw a refusal synchronously. `value` is JSON text. */
export function putAt(service: Writes, key: string, value: string): Promise<WriteAnswer> {
  const answer = service.execute(transactionOf({ do: "put", key, value }));
  return answer.then((put) => writeAnswerOf(key, value, put));
}

/** Like `execute`, it may throw a refusal synchronously. */
export function deleteAt(service: Writes, key: string): Promise<RemoveAnswer> {
  const answer = service.execute(transactionOf({ do: "delete", key }));
  return answer.then((deleted) => removeAnswerOf(key, deleted));
}

/** Converts the answer to a put of this value. */
export function writeAnswerOf(key: string, value: string, answer: TransactionAnswer): WriteAnswer {
  if (answer.version === null) throw new Error("a put was acknowledged without a version");
  const { epoch, sequence } = answer.version;
  return { entry: { key, value, epoch, sequence }, ...countsOf(answer) };
}

/** Converts the answer to a delete of this key. */
export function removeAnswerOf(key: string, answer: TransactionAnswer): RemoveAnswer {
  const [result] = answer.results;
  const version = answer.version ?? result?.tombstone;
  const entry = version && {
    key,
    value: undefined,
    epoch: version.epoch,
    sequence: version.sequence,
  };
  return { existed: result?.existed === true, entry, ...countsOf(answer) };
}

function countsOf({ acks, required, node, replayed }: TransactionAnswer) {
  return { acks, required, ...(node !== undefined && { node }), ...(replayed && { replayed }) };
}
