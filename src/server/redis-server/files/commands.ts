/** The commands that only a single node under `kvnode redis-server` has. */
import { atNode, inGroup } from "../../redis/commands/toolkit/shapes.ts";
import type { Args } from "../../redis/resp/parser.ts";
import { fail, integer, OK, type Reply } from "../../redis/resp/reply.ts";
import type { Client, Commands } from "../../redis/session/client.ts";
import { stopModeOf } from "../file-settings.ts";
import type { Saves } from "./saves.ts";

const FACTS = { since: "1.0.0", categories: ["admin", "dangerous"] };
const ADMIN = { needs: "admin" } as const;
/**
 * The options of commands that wait for a save. They are refused in MULTI, where they would run
 * only after the transaction's later writes.
 */
const WAITING = { ...ADMIN, check: refuseInMulti, slowOnPurpose: true } as const;
const SAVING = "Background save already in progress";
const REWRITING =
  "Another child process is active (AOF?): can't BGSAVE right now. An AOF rewrite is in " +
  "progress; use BGSAVE SCHEDULE.";
const SHUTDOWN_OPTIONS = ["save", "nosave", "now", "force", "abort"];

export function commandsFor(saves: Saves): Commands {
  return inGroup("server", {
    save: {
      summary: "Writes Redis's files, and waits for that.",
      ...FACTS,
      ...atNode(1, () => save(saves), WAITING),
    },
    bgsave: {
      summary: "Writes Redis's files in the background.",
      syntax: "[SCHEDULE]",
      ...FACTS,
      ...atNode(-1, (args) => saveInBackground(args, saves), ADMIN),
    },
    bgrewriteaof: {
      summary: "Writes the append-only files in the background.",
      ...FACTS,
      ...atNode(1, () => rewrite(saves), ADMIN),
    },
    lastsave: {
      summary: "Reads the Unix time of the last save.",
      ...FACTS,
      fast: true,
      ...atNode(1, () => integer(saves.lastSave), ADMIN),
    },
    shutdown: {
      summary: "Writes Redis's files, and stops the node.",
      syntax: "[NOSAVE | SAVE] [NOW] [FORCE] [ABORT]",
      ...FACTS,
      ...atNode(-1, (args, client) => shutDown(args, client, saves), WAITING),
    },
  });
}

function refuseInMulti(_: Args, client: Client): void {
  if (client.queue !== undefined) fail("Command not allowed inside a transaction");
}

async function save(saves: Saves): Promise<Reply> {
  if (saves.has("background")) fail(SAVING);
  const failure = await saves.save("foreground");
  return failure === undefined ? OK : fail(failure);
}

function saveInBackground([, ...options]: Args, saves: Saves): Reply {
  if (!/^(schedule)?$/i.test(options.join(" "))) fail("syntax error");
  if (saves.has("background")) fail(SAVING);
  const waits = saves.has("rewrite");
  if (waits && options.length === 0) fail(REWRITING);
  void saves.save("background");
  return `+Background saving ${waits ? "scheduled" : "started"}\r\n`;
}

function rewrite(saves: Saves): Reply {
  if (saves.has("rewrite")) fail("Background append only file rewriting already in progress");
  const waits = saves.has("background");
  void saves.save("rewrite");
  return `+Background append only file rewriting ${waits ? "scheduled" : "started"}\r\n`;
}

async function shutDown(args: Args, client: Client, saves: Saves): Promise<Reply> {
  const options = new Set(args.slice(1).map((arg) => arg.toLowerCase()));
  const [save, nosave, , force, abort] = SHUTDOWN_OPTIONS.map((name) => options.has(name));
  const isKnown = options.isSubsetOf(new Set(SHUTDOWN_OPTIONS));
  if (!isKnown || (save && nosave) || (abort && options.size > 1)) fail("syntax error");
  if (abort) fail("No shutdown in progress.");
  const isStopping = await saves.shutDown(stopModeOf([...options]), force === true);
  if (!isStopping) fail("Errors trying to SHUTDOWN. Check logs.");
  // As in Redis, the only reply is the end of the connection, after the last save.
  client.quits = true;
  return "";
}
