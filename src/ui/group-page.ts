/** The page of a group member or a worker. */
import { Changes } from "./changes.ts";
import { changesCard } from "./changes-view.ts";
import { Confirmation } from "./confirmation.ts";
import { type Denial, denialOf } from "./denial.ts";
import { deniedFrame, frame } from "./frame.ts";
import { groupHeadline } from "./group-headline.ts";
import { followerCard, followersCard, workerCard } from "./group-view.ts";
import { KeyForms } from "./key-forms.ts";
import { keyFormsView } from "./key-forms-view.ts";
import { Lab } from "./lab.ts";
import { questionBefore } from "./lab-questions.ts";
import { labCard } from "./lab-view.ts";
import { Live } from "./live.ts";
import { type NodeStatus, toNodeStatus, UNKNOWN_NODE } from "./node-status.ts";
import type { Fields, Page, PageParts } from "./page.ts";
import { answerArea, button, failureNote, type Note } from "./parts.ts";
import { h, type Tree } from "./tree.ts";
import { WriteTracePoller } from "./write-trace.ts";
import { writeTraceCard } from "./write-trace-view.ts";

/** Advice for a node that stops responding, by its last known role. */
const WHEN_UNRESPONSIVE: Readonly<Record<string, string>> = {
  leader: "Restart it, or run kvnode status against another node to see how to replace it.",
  worker: "Restart it. Its partitions fail over to other workers.",
};

export class GroupPage implements Page {
  readonly live: Live;
  readonly #parts: PageParts;
  readonly #forms: KeyForms;
  readonly #lab: Lab;
  readonly #tracer: WriteTracePoller;
  readonly #changes: Changes;
  readonly #confirmation: Confirmation;
  #status: NodeStatus = UNKNOWN_NODE;
  #denial: Denial | undefined;
  /** Why the token is not allowed to watch the filter's prefix. */
  #changesRefusal: string | undefined;
  #width = 320;
  #promoteNote: Note | undefined;
  /** Whether the last promotion was rejected but would succeed if forced. */
  #mayForce = false;

  constructor(parts: PageParts) {
    const { ask, redraw, now } = parts;
    this.#parts = parts;
    this.#confirmation = new Confirmation(redraw);
    this.live = new Live({ refresh: () => this.refresh(), redraw, now });
    this.#changes = new Changes(parts);
    this.#tracer = new WriteTracePoller(parts);
    this.#lab = new Lab({
      ask,
      redraw,
      status: () => this.#status,
      refresh: async () => void (await this.refresh()),
    });
    this.#forms = new KeyForms({
      ask,
      redraw,
      confirmation: this.#confirmation,
      targets: undefined,
      writesBelow: () => (this.#status.role === "follower" ? "/via/leader" : ""),
      defaultLevel: () => (this.#status.role === "worker" ? "linearizable" : "local"),
      confirmedBy: () => (this.#status.role === "worker" ? "replica" : "follower"),
      onWrite: () => {
        if (this.#denial === undefined) void this.#lab.observe();
      },
    });
  }

  async refresh(): Promise<boolean> {
    const reply = await this.#parts.ask({ path: "/status?data=false" });
    const denial = await denialOf(reply, this.#parts.ask);
    if (!reply.ok && denial === undefined) return false;
    this.#denial = denial;
    if (denial !== undefined) {
      await this.#refreshDenied(denial);
      return true;
    }
    this.#status = toNodeStatus(reply.body);
    this.#changes.start();
    if (this.#status.role === "leader") {
      await this.#tracer.observe();
      if (!this.#lab.busy) await this.#lab.observe();
    }
    return true;
  }

  async #refreshDenied({ node, role, hasKeys }: Denial): Promise<void> {
    this.#status = toNodeStatus({ node, role });
    if (!hasKeys) {
      // Each further request would make the browser prompt for a password again.
      this.live.pause();
      this.#changes.end();
      return;
    }
    this.#changes.start();
    // `EventSource` does not report why a stream was rejected, so list the same prefix to find out.
    const { connected, prefix } = this.#changes;
    const path = `/kv?${new URLSearchParams({ prefix, limit: "1" })}`;
    const body = connected ? {} : (await this.#parts.ask({ path })).body;
    this.#changesRefusal = body.error === "forbidden" ? String(body.message) : undefined;
  }

  setHidden(hidden: boolean): void {
    this.live.setHidden(hidden);
    this.#changes.setHidden(hidden);
  }

  async act(name: string, fields: Fields): Promise<void> {
    this.live.act(name, fields);
    this.#confirmation.act(name, fields);
    this.#changes.act(name, fields);
    if (name === "resize") this.#resize(Number(fields.width));
    if (name === "promote") await this.#promote(false);
    if (name === "promote-anyway") await this.#promote(true);
    if (name === "look") await this.#tracer.write();
    const question = questionBefore(name, fields, this.#status);
    if (question !== undefined && !(await this.#confirmation.ask(question))) return;
    await this.#lab.act(name, fields);
    await this.#forms.act(name, fields);
  }

  #resize(width: number): void {
    this.#width = width;
    this.#parts.redraw();
  }

  title(): string {
    if (this.#denial !== undefined) return `kvnode ${this.#denial.node}`;
    const { tone, title } = groupHeadline(this.#status);
    return `${tone === "ok" ? "" : `${title} `}kvnode ${this.#status.node}`;
  }

  view(): readonly Tree[] {
    const status = this.#status;
    const { node, role, epoch, writeQuorum } = status;
    const quorum = writeQuorum === null ? [] : [`write quorum ${writeQuorum}`];
    const shared = {
      whenUnresponsive:
        WHEN_UNRESPONSIVE[role] ??
        "Restart it, or run kvnode status against another node to see the group.",
      live: this.live,
      confirmation: this.#confirmation,
      doing: keyFormsView(this.#forms),
    };
    if (this.#denial !== undefined) {
      const seeing = [changesCard(this.#changes, this.#changesRefusal)];
      return deniedFrame(this.#denial, { ...shared, seeing });
    }
    return frame({
      ...shared,
      name: node,
      facts: role === "worker" ? ["worker"] : [role, `epoch ${epoch}`, ...quorum],
      headline: groupHeadline(status),
      seeing: this.#seeing(status),
    });
  }

  #seeing(status: NodeStatus): Tree[] {
    const changes = changesCard(this.#changes);
    if (status.role === "worker") return [workerCard(status), changes];
    const mayLead = !status.removed && !status.learners?.includes(status.address ?? "");
    if (status.role !== "leader") {
      return [followerCard(status, mayLead && this.#promotion()), changes];
    }
    return [
      labCard(this.#lab, status, this.#width),
      writeTraceCard(this.#tracer, this.#width),
      followersCard(status),
      changes,
    ];
  }

  #promotion(): Tree {
    return h(
      "div",
      { key: "promotion" },
      h(
        "div",
        { class: "buttons" },
        button("promote", "Promote …"),
        this.#mayForce && button("promote-anyway", "Force promotion …", { key: "anyway" }),
      ),
      answerArea("promote-answer", this.#promoteNote),
    );
  }

  async #promote(force: boolean): Promise<void> {
    const { node } = this.#status;
    const wanted = await this.#confirmation.ask(
      force
        ? {
            title: `Force the promotion of ${node}?`,
            text:
              "Acknowledged writes that are stored only on the missing nodes will be lost " +
              "permanently.",
            yes: "Promote and accept the loss",
          }
        : {
            title: `Promote ${node}?`,
            text:
              "It becomes the leader in a new epoch. The current leader, if it is running, " +
              "becomes a follower.",
            yes: `Promote ${node}`,
          },
    );
    if (!wanted) return;
    this.#promoteNote = { tone: "busy", title: "Promoting …", sentence: "" };
    this.#parts.redraw();
    const body = JSON.stringify({ force });
    const reply = await this.#parts.ask({ method: "POST", path: "/admin/promote", body });
    this.#mayForce = reply.body.forceHelps === true;
    this.#promoteNote = reply.ok ? undefined : failureNote(reply, { isWrite: true });
    await this.live.refreshNow();
  }
}
