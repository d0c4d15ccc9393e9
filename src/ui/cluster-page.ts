/** The controller's page, which shows a partitioned cluster. */

import { count } from "../base/words.ts";
import { clusterHeadline } from "./cluster-headline.ts";
import { type ClusterViewState, eventsCard, movingCard, workersCard } from "./cluster-view.ts";
import { Confirmation } from "./confirmation.ts";
import { type ControllerStatus, toControllerStatus } from "./controller-status.ts";
import { type Denial, denialOf } from "./denial.ts";
import { deniedFrame, frame } from "./frame.ts";
import { KeyForms } from "./key-forms.ts";
import { keyFormsView } from "./key-forms-view.ts";
import { Live } from "./live.ts";
import type { Fields, Page, PageParts } from "./page.ts";
import { layoutStrip, partitionAt } from "./partition-map.ts";
import { answerArea, failureNote, type Note } from "./parts.ts";
import { h, type Tree } from "./tree.ts";

const WHEN_UNRESPONSIVE =
  "Workers keep serving reads and writes without the controller, but failover is unavailable.";

export class ClusterPage implements Page {
  readonly live: Live;
  readonly #parts: PageParts;
  readonly #forms: KeyForms;
  readonly #confirmation: Confirmation;
  #status: ControllerStatus = toControllerStatus({});
  #denial: Denial | undefined;
  #width = 320;
  #look: number | undefined;
  #lookKey: string | undefined;
  #note: Note | undefined;

  constructor(parts: PageParts) {
    this.#parts = parts;
    this.#confirmation = new Confirmation(parts.redraw);
    this.live = new Live({
      refresh: () => this.refresh(),
      redraw: parts.redraw,
      now: parts.now,
    });
    this.#forms = new KeyForms({
      ask: parts.ask,
      redraw: parts.redraw,
      confirmation: this.#confirmation,
      targets: () => this.#status.workers.map(({ id, status }) => ({ id, up: status !== "down" })),
      defaultLevel: () => "linearizable",
      confirmedBy: () => "replica",
      onKey: (key) => void this.#lookAtKey(key),
    });
  }

  async refresh(): Promise<boolean> {
    const reply = await this.#parts.ask({ path: "/status" });
    const denial = await denialOf(reply, this.#parts.ask);
    if (!reply.ok && denial === undefined) return false;
    this.#denial = denial;
    if (reply.ok) this.#status = toControllerStatus(reply.body);
    else this.live.pause();
    return true;
  }

  setHidden(hidden: boolean): void {
    this.live.setHidden(hidden);
  }

  async act(name: string, fields: Fields): Promise<void> {
    this.live.act(name, fields);
    this.#confirmation.act(name, fields);
    if (name === "resize") this.#resize(Number(fields.width));
    if (name === "drain") await this.#drain(fields.worker ?? "");
    if (name === "undrain") await this.#setDraining(fields.worker ?? "", false);
    if (name === "point") this.#point(Number(fields.x), Number(fields.y));
    if (name === "look") await this.#lookAt((fields.what ?? "").trim());
    if (name === "look-on" || name === "look-back") this.#step(name === "look-on" ? 1 : -1);
    await this.#forms.act(name, fields);
  }

  #resize(width: number): void {
    this.#width = width;
    this.#parts.redraw();
  }

  title(): string {
    if (this.#denial !== undefined) return `kvnode ${this.#denial.node}`;
    const { tone, title } = clusterHeadline(this.#status);
    return `${tone === "ok" ? "" : `${title} `}kvnode ${this.#status.node}`;
  }

  view(): readonly Tree[] {
    const shared = {
      whenUnresponsive: WHEN_UNRESPONSIVE,
      live: this.live,
      confirmation: this.#confirmation,
    };
    if (this.#denial !== undefined) {
      return deniedFrame(this.#denial, { ...shared, doing: [], seeing: [] });
    }
    const { cluster, node } = this.#status;
    const state: ClusterViewState = {
      status: this.#status,
      width: this.#width,
      look: this.#look,
      lookKey: this.#lookKey,
      now: this.#parts.now(),
    };
    return frame({
      name: node,
      facts: [
        "controller",
        `cluster ${cluster.name}`,
        `${count(cluster.partitions, "partition")} × ${count(cluster.replicas, "replica")}`,
        `writes need ${count(cluster.writeQuorum, "replica")}`,
      ],
      headline: clusterHeadline(this.#status),
      ...shared,
      doing: keyFormsView(this.#forms),
      seeing: [
        workersCard(state),
        answerArea("drain-answer", this.#note),
        h("div", { class: "news" }, eventsCard(state), movingCard(state)),
      ],
    });
  }

  async #drain(worker: string): Promise<void> {
    const wanted = await this.#confirmation.ask({
      title: `Drain ${worker}?`,
      text:
        "Its partitions move to other workers while reads and writes continue. It stays " +
        "empty until you stop draining it.",
      yes: `Drain ${worker}`,
    });
    if (wanted) await this.#setDraining(worker, true);
  }

  async #setDraining(worker: string, draining: boolean): Promise<void> {
    const body = JSON.stringify(draining ? { worker } : { worker, undo: true });
    const reply = await this.#parts.ask({ method: "POST", path: "/admin/drain", body });
    if (reply.ok) {
      const title = draining ? `Draining ${worker}.` : `${worker} accepts partitions again.`;
      this.#note = { tone: "ok", title, sentence: "The map shows the progress." };
    } else {
      this.#note = failureNote(reply, { isWrite: false });
    }
    await this.live.refreshNow();
  }

  #point(x: number, y: number): void {
    const layout = layoutStrip(this.#status.cluster.partitions, this.#width);
    const partition = partitionAt(layout, x, y);
    if (partition !== undefined && partition !== this.#look) this.#show(partition, undefined);
  }

  async #lookAt(what: string): Promise<void> {
    const number = /^\d+$/.test(what) ? Number(what) : Number.POSITIVE_INFINITY;
    if (number < this.#status.cluster.partitions) this.#show(number, undefined);
    else if (what !== "") await this.#lookAtKey(what);
  }

  async #lookAtKey(key: string): Promise<void> {
    const reply = await this.#parts.ask({ path: `/map?key=${encodeURIComponent(key)}` });
    const { partition } = reply.body;
    if (reply.ok && typeof partition === "number") this.#show(partition, key);
  }

  #step(by: number): void {
    const all = this.#status.cluster.partitions;
    if (all === 0) return;
    const from = this.#look ?? (by > 0 ? -1 : all);
    this.#show((from + by + all) % all, undefined);
  }

  #show(partition: number, key: string | undefined): void {
    this.#look = partition;
    this.#lookKey = key;
    this.#parts.redraw();
  }
}
