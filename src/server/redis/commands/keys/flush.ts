/**
 * FLUSHDB and FLUSHALL. Alone they are prefix deletes, which have no limit and are not atomic. In
 * MULTI they are a part of its batch. A token with a prefix removes only its own keys. ASYNC waits
 * too, because no client may see the keys afterward.
 */
import { KvError } from "#base/errors.ts";
import { fromByteString } from "#base/utf8.ts";
import type { View } from "#core/engine/view.ts";
import { ALL_DATABASES } from "#core/entries/keys/databases.ts";
import { storedPrefix } from "#core/entries/keys/internal-keys.ts";
import { syntaxError } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { fail, OK, type Reply } from "../../resp/reply.ts";
import type { Client, Plan, Session } from "../../session/client.ts";
import { callBy } from "../toolkit/plans.ts";
import { atNode, inGroup } from "../toolkit/shapes.ts";

const FLUSH = atNode(-1, flush, { needs: "write", check, planInMulti, evaluate });

export const FLUSHES = inGroup("server", {
  flushdb: {
    summary: "Empties this database, within the token's prefix.",
    syntax: "[ASYNC | SYNC]",
    since: "1.0.0",
    level: 5,
    categories: ["keyspace", "dangerous"],
    ...FLUSH,
  },
  flushall: {
    summary: "Empties every database, within the token's prefix.",
    syntax: "[ASYNC | SYNC]",
    since: "1.0.0",
    level: 5,
    categories: ["keyspace", "dangerous"],
    ...FLUSH,
  },
});

/** Asks the leader for the deleted keys, which an earlier listing in the MULTI must still show. */
const WITH_KEYS = "WITHKEYS";

async function flush(args: Args, client: Client): Promise<Reply> {
  const name = nameIn(args);
  const audit = auditOf(name, client);
  try {
    await deleteAll(client, databasesOf(name, client));
  } catch (error) {
    audit(error);
    client.writeRefused();
    throw client.keyspace.writes.failed(error);
  }
  audit();
  if (name === "FLUSHALL") await client.server.flushedAll?.();
  return OK;
}

function check(_: Args, { queue, server }: Client): void {
  if (queue !== undefined && server.service.partitioned !== undefined) {
    fail("A transaction can't flush a partitioned cluster; omit the MULTI.");
  }
}

function planInMulti(typed: Args, client: Client, isListed: boolean): Plan {
  const name = nameIn(typed);
  const audit = auditOf(name, client);
  // WAIT and later reads locate a write by a key, which may be any that the token allows.
  const key = client.token?.prefix || name;
  const args = isListed ? [name, WITH_KEYS] : [name];
  return {
    operations: [callBy(client, { keys: [key], args, writes: true })],
    reply() {
      audit();
      if (name === "FLUSHALL") void client.server.flushedAll?.();
      return OK;
    },
    failed: audit,
    changesIn([found]) {
      const deleted: string[] = JSON.parse(fromByteString(found?.value ?? "") ?? "");
      return deleted.map((key) => ({ key, made: false }));
    },
  };
}

/** Its reply is not for the client: it lists the deleted keys as JSON, if they were asked for. */
function evaluate([name = "", option]: Args, session: Session, view: View): Reply {
  const deleted: string[] = [];
  const found = option === WITH_KEYS ? (key: string) => deleted.push(key) : undefined;
  for (const database of databasesOf(name, session)) {
    view.deleteAll(storedPrefix(database, session.token?.prefix ?? ""), found);
  }
  return JSON.stringify(deleted);
}

/** Checks the options, and returns the command's name in uppercase. */
function nameIn([name = "", mode = "sync", ...others]: Args): string {
  if (others.length > 0 || !/^a?sync$/i.test(mode)) throw syntaxError();
  return name.toUpperCase();
}

function databasesOf(name: string, { database }: Session): readonly number[] {
  return name === "FLUSHDB" ? [database] : ALL_DATABASES;
}

/** Returns the function that logs the outcome. */
export function auditOf(
  what: string,
  { server, token, ip: from, database }: Client,
  given?: object,
) {
  const asked = what === "FLUSHDB" ? { db: database } : given;
  return (error?: unknown) => {
    const failure = error instanceof KvError ? error.code : "internal";
    const outcome = error === undefined ? "done" : failure;
    server.logger.info("audit", { who: token?.name ?? "(anonymous)", from, what, asked, outcome });
  };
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
