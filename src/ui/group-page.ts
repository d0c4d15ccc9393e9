/** The page of a node in a leader/follower group. */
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

/** What to do about a node that does not answer, by what it was. */
const WHILE_SILENT: Readonly<Record<string, string>> = {
  leader: "Start it again, or run kvnode status against another node to see how to replace it.",
  worker: "Start it again; other workers take over what it led.",
};

export class GroupPage implements Page {
  readonly live: Live;
  readonly #parts: PageParts;
  readonly #forms: KeyForms;
  readonly #lab: Lab;
  readonly #microscope: WriteTracePoller;
  readonly #changes: Changes;
  readonly #confirmation: Confirmation;
  #status: NodeStatus = UNKNOWN_NODE;
  #denial: Denial | undefined;
  /** Why the token may not hear the changes that the filter asks for. */
  #changesRefusal: string | undefined;
  #width = 320;
  #promoteNote: Note | undefined;
  /** The last promotion was refused, and would not be if it were forced. */
  #mayForce = false;

  constructor(parts: PageParts) {
    const { ask, redraw, now } = parts;
    this.#parts = parts;
    this.#confirmation = new Confirmation(redraw);
    this.live = new Live({ refresh: () => this.refresh(), redraw, now });
    this.#changes = new Changes(parts);
    this.#microscope = new WriteTracePoller(parts);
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
      await this.#microscope.observe();
      if (!this.#lab.busy) await this.#lab.observe();
    }
    return true;
  }

  async #refreshDenied({ node, role, hasKeys }: Denial): Promise<void> {
    this.#status = toNodeStatus({ node, role });
    if (!hasKeys) {
      // Each further call would have the browser ask for a password again.
      this.live.pause();
      this.#changes.end();
      return;
    }
    this.#changes.start();
    // A browser does not tell why a stream was refused; a list of the same keys does.
    const { stands, prefix } = this.#changes;
    const path = `/kv?${new URLSearchParams({ prefix, limit: "1" })}`;
    const body = stands ? {} : (await this.#parts.ask({ path })).body;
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
    if (name === "look") await this.#microscope.write();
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
      whileSilent:
        WHILE_SILENT[role] ?? "Start it again; kvnode status at another node shows the group.",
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
    if (status.role !== "leader") return [followerCard(status, this.#promotion()), changes];
    return [
      labCard(this.#lab, status, this.#width),
      writeTraceCard(this.#microscope, this.#width),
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
        this.#mayForce && button("promote-anyway", "Promote all the same …", { key: "anyway" }),
      ),
      answerArea("promote-answer", this.#promoteNote),
    );
  }

  async #promote(force: boolean): Promise<void> {
    const { node } = this.#status;
    const wanted = await this.#confirmation.ask(
      force
        ? {
            title: `Promote ${node} all the same?`,
            text: "Acknowledged writes that only the missing nodes hold are lost for ever.",
            yes: "Promote and accept the loss",
          }
        : {
            title: `Promote ${node}?`,
            text: `It takes over in a new epoch; the leader, where it lives, becomes a follower.`,
            yes: `Promote ${node}`,
          },
    );
    if (!wanted) return;
    this.#promoteNote = { tone: "busy", title: "Taking over …", sentence: "" };
    this.#parts.redraw();
    const body = JSON.stringify({ force });
    const reply = await this.#parts.ask({ method: "POST", path: "/admin/promote", body });
    this.#mayForce = reply.body.forceHelps === true;
    this.#promoteNote = reply.ok ? undefined : failureNote(reply, { isWrite: true });
    await this.live.refreshNow();
  }
}
