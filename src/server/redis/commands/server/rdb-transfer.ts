/**
 * Sends the leader's RDB file as Redis does without a disk: between two copies of a random
 * delimiter. If the connection closes before the second one, redis-cli fails.
 */
import { randomBytes } from "node:crypto";
import { delay, poll } from "#base/clock.ts";
import { KvError, refusal } from "#base/errors.ts";
import { type Reply, ReplyError } from "../../resp/reply.ts";
import { type Client, notAdmitted } from "../../session/client.ts";
import {
  type RdbAnswer,
  type RdbRequest,
  type RdbScope,
  UNREAD_MS_MAX,
} from "../../session/rdb-source.ts";

const REPEAT_MS = { open: 100, read: 5, close: 0 };
const KEEP_ALIVE_MS = 1_000;
/** How many copies of a piece become garbage: a string, perhaps a message, and a buffer. */
const PIECE_COPIES = 3;

const NO_ANSWER = "The leader has changed or stopped responding during the backup; try again.";

export class RdbTransfer {
  readonly #client: Client;
  #sentBytes = 0;
  #sentAtMs: number;

  constructor(client: Client) {
    this.#client = client;
    this.#sentAtMs = client.server.clock.nowMs();
  }

  /**
   * Sends the file, and resolves to the final delimiter. Rejects only if none of the file was sent.
   */
  async run(scope: RdbScope): Promise<Reply> {
    const { server, controls, address: client } = this.#client;
    const delimiter = randomBytes(20).toString("hex");
    using _ = server.transfers.begin();
    try {
      await this.#sendFile(scope, delimiter);
    } catch (error) {
      // As in Redis, a client that leaves or stops reading is no failure of the server.
      const { ended, admitted } = this.#client;
      if (admitted && !ended && !controls.hasUnsent) server.transfers.hasFailed = true;
      if (!(error instanceof ReplyError || error instanceof KvError)) throw error;
      server.logger.warn("redis.rdb_unsent", { client, reason: error.message });
      if (this.#sentBytes === 0) throw error;
      controls.kill();
      return "";
    }
    server.transfers.hasFailed = false;
    server.logger.info("redis.rdb_sent", { client, bytes: this.#sentBytes });
    this.#client.quits = true;
    return delimiter;
  }

  async #sendFile(scope: RdbScope, delimiter: string): Promise<void> {
    const { server } = this.#client;
    // A read of any key waits for the end of an election, or says why there is no leader.
    await server.service.readLinearizable("SYNC");
    const [, id = ""] = await this.#untilAnswered(["open", scope]);
    try {
      for (;;) {
        const [kind, piece] = await this.#untilAnswered(["read", id]);
        if (kind !== "piece") return;
        if (this.#sentBytes === 0) await this.#send(`$EOF:${delimiter}\r\n`);
        this.#sentBytes += piece.length;
        server.madeGarbage(PIECE_COPIES * piece.length);
        await this.#send(Buffer.from(piece, "latin1"));
      }
    } finally {
      void this.#ask(["close", id]);
    }
  }

  async #untilAnswered(request: RdbRequest): Promise<RdbAnswer> {
    const client = this.#client;
    const { clock } = client.server;
    for (;;) {
      if (client.ended) abandon("The connection was closed during the backup; try again.");
      if (!client.admitted) throw notAdmitted();
      const answer = (await this.#ask(request)) ?? abandon(NO_ANSWER);
      if (answer[0] === "failed") abandon(answer[1]);
      if (answer[0] !== "wait") return answer;
      // As in Redis, empty lines before the file keep a proxy from closing the connection.
      const isQuiet = clock.nowMs() - this.#sentAtMs >= KEEP_ALIVE_MS;
      if (isQuiet && this.#sentBytes === 0) await this.#send("\n");
      await delay(clock, REPEAT_MS[request[0]]);
    }
  }

  async #ask(request: RdbRequest): Promise<RdbAnswer | undefined> {
    const { rdbSource, peers } = this.#client.server;
    const own = rdbSource.answer(request);
    if (own !== undefined) return own;
    const [answer] = await peers.ask("rdb", request, { needsOne: true, timeoutMs: UNREAD_MS_MAX });
    return answer as RdbAnswer | undefined;
  }

  async #send(bytes: Reply): Promise<void> {
    const client = this.#client;
    const { controls, server } = client;
    controls.sendAhead(bytes);
    const isOver = () => !controls.hasUnsent || client.ended;
    await poll(server.clock, isOver, { timeoutMs: UNREAD_MS_MAX });
    if (!isOver()) abandon("The client has stopped reading the backup.");
    this.#sentAtMs = server.clock.nowMs();
  }
}

function abandon(reason: string): never {
  throw refusal("recovering", reason);
}
