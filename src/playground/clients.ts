/** The two clients. Each request has a connection of its own, and is never retried. */
import type { KvService } from "../api/service.ts";
import { transactionOf } from "../api/transaction.ts";
import { type ErrorCode, KvError } from "../base/errors.ts";
import { generationOf } from "../entries/epoch.ts";
import { compareVersions } from "../entries/version.ts";
import type { ClientOperation, Level } from "./history.ts";
import { describeValue } from "./phrasebook.ts";
import type { SteeredWorld } from "./steered-world.ts";
import type { Lane, Words } from "./timeline.ts";

const CLIENT_TIMEOUT_MS = 5_000;

const REASONS: Partial<Record<ErrorCode, string>> = {
  not_leader: "I do not lead",
  not_enough_replicas: "too few followers",
  recovering: "not caught up",
  quorum_timeout: "timed out",
  quorum_unreachable: "followers lost",
  leader_changed: "no longer leader",
};

export type Target = Pick<ClientOperation, "client" | "node" | "key">;

interface Reply extends Words {
  readonly frame: unknown;
  /** What the client learns about its operation. */
  readonly result: Partial<ClientOperation>;
}

interface Request extends Target, Pick<ClientOperation, "kind" | "value" | "level"> {
  readonly text: string;
  perform(service: KvService): Promise<Reply>;
}

/** Writes the key's next value, 1, 2, 3 …, or deletes the key. */
export function write(world: SteeredWorld, target: Target, kind: "write" | "delete"): void {
  const { history } = world;
  const { key } = target;
  const earlier = history.operations.filter((it) => it.kind === "write" && it.key === key);
  const value = kind === "write" ? `${earlier.length + 1}` : undefined;
  const text = value === undefined ? `delete ${key}` : `write ${describeValue(key, value)}`;
  const asked = transactionOf(
    value === undefined ? { do: "delete", key } : { do: "put", key, value },
  );
  const perform = async (service: KvService): Promise<Reply> => {
    const frame = await service.execute(asked);
    const version = frame.version ?? undefined;
    const said = version ? `OK, version ${history.numberOf(version)}` : `OK, there was no ${key}`;
    return { text: said, tone: "good", frame, result: { version, quorum: frame.required } };
  };
  send(world, { ...target, kind, value, text, perform });
}

/** At the level `atleast`, the client passes the newest version that it has written or read. */
export function read(world: SteeredWorld, target: Target, level: Level): void {
  const { history } = world;
  const { key, client } = target;
  const seen = history.operations.flatMap((it) => (it.client === client && it.version) || []);
  const newest = level === "atleast" ? seen.sort(compareVersions).at(-1) : undefined;
  const perform = async (service: KvService): Promise<Reply> => {
    if (newest) await service.holds(key, { ...newest, epoch: generationOf(newest.epoch) });
    const found = await (level === "linearizable"
      ? service.readLinearizable(key)
      : service.readLocal(key));
    const version = found && { epoch: found.epoch, sequence: found.sequence };
    const result = { value: found?.value, version };
    return { text: describeValue(key, result.value), tone: "data", frame: result, result };
  };
  const how = level === "linearizable" ? ", linearizable" : "";
  const text = `read ${key}${newest ? `, version ≥ ${history.numberOf(newest)}` : how}`;
  send(world, { ...target, kind: "read", level, text, perform });
}

function send(world: SteeredWorld, { text, perform, ...asked }: Request): void {
  const { history, clock, timeline } = world;
  const { client, node, key } = asked;
  const { process } = world.machine(node);
  const request = history.stamp();
  const operation: ClientOperation = {
    ...asked,
    request,
    invokedAt: request,
    returnedAt: Number.POSITIVE_INFINITY,
  };
  history.operations.push(operation);
  history.keys.add(key);
  const end = (result: Partial<ClientOperation>) => {
    Object.assign(operation, { outcome: "ok", ...result, returnedAt: history.stamp() });
    process?.unanswered.delete(broke);
    cancelTimeout();
  };
  const fail = (reason: string) => {
    end({ outcome: process ? "unknown" : "refused", reason });
    const doubt = process && asked.kind !== "read" ? " It cannot know whether it took effect." : "";
    const sentence = `Client ${client} gets no reply to “${text}”: ${reason}.${doubt}`;
    timeline.add({ kind: "state", lane: client, text: "no reply", tone: "bad", sentence });
  };
  const broke = () => fail("the connection broke");
  const cancelTimeout = clock.after(CLIENT_TIMEOUT_MS, () => fail("timed out"));
  const carry = (to: Lane, words: Words & { frame: unknown }, land: () => void) => {
    const obstacle = () => (to === node && process?.gate.frozen ? `${node} is frozen` : undefined);
    const isLost = () => operation.outcome !== undefined;
    const leg = { queue: operation, dueMs: clock.nowMs(), obstacle, isLost, drop: broke, land };
    const [type, from] = to === node ? ["request", client] : ["reply", node];
    world.traffic.send(type, { ...words, from, to, request, leg, isRushed: !world.stopsClients });
  };
  const reply = ({ result, ...words }: Reply) => {
    if (operation.outcome !== undefined) return;
    process?.unanswered.delete(broke);
    world.look(node);
    carry(client, words, () => end(result));
  };
  const serve = () => {
    operation.atDeposedLeader =
      (world.groupAt(node)?.leader?.epoch ?? history.epoch) < history.epoch;
    perform(world.serviceAt(node)).then(reply, (error) => {
      if (error instanceof KvError) reply(replyOf(error));
      else world.unexpectedError(node, error);
    });
  };
  carry(node, { text, tone: "plain", frame: asked }, () => process?.gate.run(serve));
  if (process === undefined) fail(`${node} is down`);
  else process.unanswered.add(broke);
}

function replyOf({ code, message, outcome }: KvError): Reply {
  const reason = REASONS[code] ?? code.replaceAll("_", " ");
  const isUnknown = outcome === "indeterminate";
  return {
    text: isUnknown ? `${reason}, outcome unknown` : `refused: ${reason}`,
    tone: "bad",
    frame: { error: code, message, outcome },
    result: { outcome: isUnknown ? "unknown" : "refused", reason },
  };
}
