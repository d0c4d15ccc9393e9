/** FLUSHDB and FLUSHALL: alone, in MULTI and in scripts. See core/engine/flush/DESIGN.md. */

import { KvError } from "#base/errors.ts";
import { syntaxError } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { fail, OK, type Reply } from "../../resp/reply.ts";
import type { Client, InScript, NodeSession, Plan } from "../../session/client.ts";
import { callBy } from "../toolkit/plans.ts";
import { atNode, inGroup } from "../toolkit/shapes.ts";
import { evaluateFlush as evaluate } from "./flush-call.ts";
import { PartitionFlush } from "./flush-partitions.ts";

const FLUSH = atNode(-1, flush, { needs: "write", check, planInMulti, inScript, evaluate });

export const FLUSHES = inGroup("server", {
  flushdb: {
    summary: "Empties this database, within the token's prefix.",
    syntax: "[ASYNC | SYNC]",
    since: "1.0.0",
    categories: ["keyspace", "dangerous"],
    ...FLUSH,
  },
  flushall: {
    summary: "Empties every database, within the token's prefix.",
    syntax: "[ASYNC | SYNC]",
    since: "1.0.0",
    categories: ["keyspace", "dangerous"],
    ...FLUSH,
  },
});

async function flush(args: Args, client: Client): Promise<Reply> {
  const name = nameIn(args);
  const audit = auditOf(name, client);
  try {
    await new PartitionFlush(name, client).run();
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

function planInMulti(typed: Args, client: Client): Plan {
  const name = nameIn(typed);
  const audit = auditOf(name, client);
  // The call needs a key, by which WAIT and later reads locate a write. Any allowed key will do.
  const key = client.token?.prefix || name;
  return {
    operations: [callBy(client, { keys: [key], args: [name], writes: true })],
    reply() {
      audit();
      if (name === "FLUSHALL") void client.server.flushedAll?.();
      return OK;
    },
    failed: audit,
  };
}

function inScript(args: Args, script: InScript): Reply {
  const name = nameIn(args);
  const { view, server, token, database } = script;
  if (view.partition !== undefined) {
    fail(`A script can't flush a partitioned cluster; send ${name} by itself.`);
  }
  evaluate([name], script, view);
  view.onCommit(name + database, () => {
    auditOf(name, { server, token, database, ip: "(script)" })();
    if (name === "FLUSHALL") void server.flushedAll?.();
  });
  return OK;
}

/** Checks the options, and returns the command's name in uppercase. */
function nameIn([name = "", mode = "sync", ...others]: Args): string {
  if (others.length > 0 || !/^a?sync$/i.test(mode)) throw syntaxError();
  return name.toUpperCase();
}

/** Returns a function that writes the command's outcome to the audit log. */
export function auditOf(
  what: string,
  { server, token, ip: from, database }: Omit<NodeSession, "protocol"> & Pick<Client, "ip">,
  given?: object,
) {
  const asked = what === "FLUSHDB" ? { db: database } : given;
  return (error?: unknown) => {
    const failure = error instanceof KvError ? error.code : "internal";
    const outcome = error === undefined ? "done" : failure;
    server.logger.info("audit", { who: token?.name ?? "(anonymous)", from, what, asked, outcome });
  };
}
