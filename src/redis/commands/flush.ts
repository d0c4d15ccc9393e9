/**
 * FLUSHDB and FLUSHALL. They are prefix deletes, so they are not atomic, and a token with a prefix
 * removes only its own keys. ASYNC waits too, because no client may see the keys afterward.
 */
import { KvError } from "../../base/errors.ts";
import { ALL_DATABASES } from "../../entries/databases.ts";
import type { Client, Commands } from "../client.ts";
import { syntaxError } from "../errors.ts";
import type { Args } from "../parser.ts";
import { OK, type Reply } from "../reply.ts";
import { atNode } from "./shapes.ts";

const FLUSH = { needs: "write", inMulti: "refused" } as const;

export const FLUSHES: Commands = {
  flushdb: atNode(-1, (args, client) => flush(args, client, [client.database]), FLUSH),
  flushall: atNode(-1, (args, client) => flush(args, client, ALL_DATABASES), FLUSH),
};

async function flush(args: Args, client: Client, databases: readonly number[]): Promise<Reply> {
  if (args.length > 2 || !/^a?sync$/i.test(args[1] ?? "sync")) throw syntaxError();
  const { server, token, ip: from, command, database } = client;
  const audited = { who: token?.name ?? "(anonymous)", from, what: command?.typed };
  const asked = databases.length === 1 ? { db: database } : undefined;
  let outcome = "done";
  try {
    await deleteAll(client, databases);
    return OK;
  } catch (error) {
    outcome = error instanceof KvError ? error.code : "internal";
    throw error;
  } finally {
    server.logger.info("audit", { ...audited, asked, outcome });
  }
}

async function deleteAll({ keyspace }: Client, databases: readonly number[]): Promise<void> {
  let deleted = 0;
  try {
    for (const database of databases) deleted += await keyspace.deleteAll(database);
    await keyspace.deletedAll();
  } catch (error) {
    if (!(error instanceof KvError) || (deleted === 0 && error.code !== "interrupted")) throw error;
    // The cause itself might tell the client that nothing was applied.
    const cause = error.details.cause ?? error.code;
    const message = `Only some of the keys may have been deleted (${cause}); repeat the command.`;
    throw new KvError({ code: "interrupted", message, outcome: "indeterminate" });
  }
}
