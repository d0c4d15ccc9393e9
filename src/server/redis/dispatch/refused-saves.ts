/**
 * Backup scripts often ignore the reply to BGSAVE and the exit code of `redis-cli --rdb`, and check
 * only INFO. So a refusal counts as a failed save, or the scripts would keep an outdated or empty
 * file.
 */
import { KvError } from "#base/errors.ts";
import { lookUp } from "../commands/table/table.ts";
import type { Client } from "../session/client.ts";

const SAVE_RULE = /\+((bg)?save|sync|@admin)\b/;

export function noteRefusedSave(name: string, error: unknown, client: Client): void {
  const { peers, transfers } = client.server;
  const lacksSave = /^(bg)?save$/i.test(name) && lookUp([name]) === undefined;
  // SYNC counts as a failed save only if the node is at fault. Its other errors, such as refusing a
  // real Redis replica, are caused by the request.
  const isUnableToSend = /^sync$/i.test(name) && (error instanceof KvError || peers.isJoining);
  if ((lacksSave || isUnableToSend) && maySave(client)) transfers.hasFailed = true;
}

/** Whether the client may save. Others must not be able to fail a health check that reads INFO. */
function maySave({ admitted, token }: Client): boolean {
  if (!admitted || token === undefined) return admitted;
  if (token.role === "admin") return token.prefix === "";
  return SAVE_RULE.test(token.acl?.commands ?? "");
}
