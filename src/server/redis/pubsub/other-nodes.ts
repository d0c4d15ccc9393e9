/** Connects a node's pub/sub to the reports that it exchanges with the other nodes. */
import type { Peers } from "#core/contracts/interfaces/peers.ts";
import { Publishers, type PublishersParts } from "./publishers.ts";
import { RemoteSubscribers } from "./remote-subscribers.ts";
import { Reporter, type ReporterParts } from "./reporter.ts";
import { decodeReport, encodeReport } from "./reports.ts";

interface OtherNodesParts
  extends Omit<ReporterParts, "publishers">,
    Pick<PublishersParts, "missed"> {
  readonly peers: Peers;
  /** The limit on the memory of the other nodes' subscriptions. */
  readonly bytesMax: number;
}

export class OtherNodes {
  readonly reporter: Reporter;
  readonly subscribers: RemoteSubscribers;
  readonly publishers: Publishers;
  readonly #parts: OtherNodesParts;
  /** Stays false without a Redis port. Such a node never publishes, so it owes no status. */
  #isServing = false;

  constructor(parts: OtherNodesParts) {
    const { peers, clock, missed } = parts;
    this.#parts = parts;
    this.reporter = new Reporter({ ...parts, publishers: () => this.publishers.recent() });
    this.subscribers = new RemoteSubscribers(parts.bytesMax);
    const gone = (from: string) => this.subscribers.forget(from);
    this.publishers = new Publishers({ nowMs: () => clock.nowMs(), missed, gone });
    peers.watchLinks(this.publishers);
  }

  receive(payload: readonly string[], from: string): void {
    const { peers } = this.#parts;
    const report = decodeReport(payload);
    if (report?.type === "changes") this.subscribers.apply(from, report);
    if (report?.type === "list" && report.instance === peers.instance) this.reporter.listAll();
    if (report?.type !== "status") return;
    this.publishers.reported(from, report);
    for (const other of report.publishers) {
      if (other !== peers.instance) this.publishers.witnessed(other);
    }
    if (report.hasSubscribers && this.#isServing) this.reporter.needed();
    if (!this.subscribers.needsList(from, report)) return;
    peers.broadcast("subscriptions", encodeReport({ type: "list", instance: from }));
  }

  /** Call it every second at a node with a Redis port. */
  check(): void {
    this.#isServing = true;
    this.reporter.check();
    if (!this.#parts.clock.longWork.isAnyPeerWorking) this.publishers.check();
  }
}
