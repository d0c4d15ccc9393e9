/**
 * The state and view of the stories page: the selected story, the current step, and the playback
 * controls. It does not use the DOM; main.ts connects it to the browser.
 */
import { count } from "../../base/words.ts";
import { button, select } from "../old-parts.ts";
import type { Fields } from "../page.ts";
import { type Child, h, type Tree, type TreeElement } from "../tree.ts";
import { diagram } from "./diagram.ts";
import { bugStepOf, divergenceOf } from "./divergence.ts";
import type { Classic, NodeState, Story, StoryRun } from "./story.ts";

/** How long each step is shown during playback, in ms. */
const STEP_MS = 2_400;
const SPEEDS = ["0.5", "1", "2", "4"];

/** The sections of the story list. */
const SECTIONS: readonly {
  readonly title: string;
  readonly holds: (story: Story | Classic) => boolean;
}[] = [
  { title: "How replication behaves", holds: ({ withBug }) => withBug === undefined },
  { title: "What one bug can do", holds: ({ withBug }) => withBug !== undefined },
];

export interface PlayerParts {
  readonly stories: readonly (Story | Classic)[];
  readonly redraw: () => void;
  /** Calls `call` after `ms`. The returned function cancels it. */
  readonly after: (ms: number, call: () => void) => () => void;
  /** The URL of the node's own page, if there is one. */
  readonly home: string | undefined;
}

export class Player {
  readonly #parts: PlayerParts;
  #story: Story | Classic;
  #correct = false;
  #step = 0;
  #speed = "1";
  #width = 640;
  #stop: (() => void) | undefined;

  constructor(parts: PlayerParts) {
    const [first] = parts.stories;
    if (first === undefined) throw new Error("there are no stories");
    this.#parts = parts;
    this.#story = first;
  }

  /** The current position as a URL fragment, such as `unfenced-leader/correct/7`. */
  get place(): string {
    return `${this.#story.name}/${this.#isCorrect ? "correct" : "mistake"}/${this.#step + 1}`;
  }

  title(): string {
    return `${this.#story.title} – kvnode`;
  }

  /**
   * Jumps to such a position or to a bug's ID. Missing parts default to the first step with the
   * bug.
   */
  go(place: string): void {
    const [name, version, step] = place.split("/");
    const story = this.#parts.stories.find((each) => {
      return each.name === name || (each.withBug !== undefined && each.bug === name);
    });
    if (story === undefined) return;
    this.#story = story;
    this.#correct = version === "correct";
    this.#to(Number(step) - 1 || 0);
  }

  act(name: string, fields: Fields): void {
    const last = this.#run.steps.length - 1;
    const acts: Record<string, () => void> = {
      story: () => this.go(fields.value ?? fields.story ?? ""),
      version: () => this.#turn(),
      slip: () => this.#pauseAt(this.#slip ?? 0),
      first: () => this.#pauseAt(0),
      back: () => this.#pauseAt(this.#step - 1),
      next: () => this.#pauseAt(this.#step + 1),
      last: () => this.#pauseAt(last),
      seek: () => this.#pauseAt(Number(fields.value)),
      play: () => this.#play(),
      speed: () => {
        this.#speed = fields.value ?? "1";
      },
      resize: () => {
        this.#width = Math.max(280, Number(fields.width));
      },
    };
    acts[name]?.();
    this.#parts.redraw();
  }

  view(): readonly Tree[] {
    const { stories, home } = this.#parts;
    const choices = stories.map((story) => ({ value: story.name, label: story.title }));
    return [
      h(
        "header",
        { class: "top" },
        h("h1", {}, "Replication stories"),
        home !== undefined && h("a", { href: home }, "Back to this node's page"),
      ),
      h(
        "main",
        { class: "stories" },
        h(
          "nav",
          { class: "shelf", "aria-label": "Stories" },
          SECTIONS.map(({ title, holds }) => [
            h("h2", {}, title),
            h(
              "ol",
              {},
              stories.filter(holds).map((story) => this.#entry(story)),
            ),
          ]),
        ),
        h(
          "div",
          { class: "field shelf-small" },
          h("label", { for: "story" }, "Story"),
          h(
            "select",
            { id: "story", "data-change": "story" },
            choices.map(({ value, label }) =>
              h("option", { key: value, value, selected: value === this.#story.name }, label),
            ),
          ),
        ),
        this.#stage(),
      ),
    ];
  }

  get #run(): StoryRun {
    const { withBug, withoutBug } = this.#story;
    return this.#correct ? withoutBug : (withBug ?? withoutBug);
  }

  get #isCorrect(): boolean {
    return this.#run === this.#story.withoutBug;
  }

  /** The step in which the bug occurs, if the current run has one. */
  get #slip(): number | undefined {
    const story = this.#story;
    return story.withBug === undefined || this.#correct ? undefined : bugStepOf(story);
  }

  #entry(story: Story | Classic): TreeElement {
    const isOpen = story === this.#story;
    return h(
      "li",
      { key: story.name },
      button("story", story.title, {
        "data-story": story.name,
        ...(isOpen ? { "aria-current": "true" } : {}),
      }),
    );
  }

  #stage(): TreeElement {
    const story = this.#story;
    const { title, about, writeQuorum, nodes, lanes } = story;
    const isPair = story.withBug !== undefined;
    const run = this.#run;
    const who = lanes ? `${nodes - 1} workers and a controller` : `${nodes} nodes`;
    const states = statesOf(run, nodes);
    return h(
      "article",
      { class: this.#step === 0 ? "stage" : "stage begun" },
      h("h2", {}, title, " ", isPair && h("code", { class: "quiet" }, story.bug)),
      h("p", { class: "about" }, about),
      isPair &&
        h(
          "div",
          { class: "segments versions", role: "group", "aria-label": "Version of the code" },
          this.#version("With the bug", false),
          this.#version("Without the bug", true),
        ),
      this.#caption(run),
      this.#controls(run),
      nodeCards(states[this.#step] ?? [], this.#story.lanes),
      h(
        "div",
        { class: "room", "data-measure": true },
        diagram({
          ...{ run, states, step: this.#step, width: this.#width, slip: this.#slip },
        }),
      ),
      h(
        "p",
        { class: "hint" },
        `This story has ${who}. A write commits once ${count(writeQuorum, "follower")} ` +
          `${writeQuorum === 1 ? "confirms" : "confirm"} it. Recorded from the real code in ` +
          "the simulator. Keys: ← and → step, Space plays, M turns the bug on and off.",
      ),
    );
  }

  #version(label: string, correct: boolean): TreeElement {
    const pressed = this.#correct === correct;
    return button(pressed ? "none" : "version", label, { "aria-pressed": String(pressed) });
  }

  #caption(run: StoryRun): TreeElement {
    const { tone = "plain", text = "" } = run.steps[this.#step] ?? {};
    const isEnd = run.broken !== null && this.#step === run.steps.length - 1;
    const shown = this.#step === this.#slip ? "bad" : tone;
    return h(
      "div",
      { class: `caption caption-${shown}`, role: "status", "aria-live": "polite" },
      h("p", {}, isEnd && h("strong", {}, `Guarantee violated: ${run.broken}. `), text),
      this.#remark(isEnd),
      isEnd &&
        h(
          "div",
          { class: "ways-on" },
          button("version", "Replay without the bug", { class: "strong" }),
          button("slip", "Back to the bug"),
        ),
    );
  }

  /** The explanation to show at a key step. */
  #remark(isEnd: boolean): Child {
    const story = this.#story;
    const step = this.#step;
    if (story.withBug === undefined) {
      const isLast = step === story.withoutBug.steps.length - 1;
      return isLast && h("p", { class: "saves" }, story.takeaway);
    }
    if (this.#correct) {
      return (
        step === divergenceOf(story) &&
        h("p", { class: "saves" }, `This is the difference. ${story.takeaway}`)
      );
    }
    const slip = this.#slip ?? 0;
    const where = isEnd ? `The bug occurred in step ${slip + 1}.` : "Here is the bug.";
    return (isEnd || step === slip) && h("p", { class: "slip" }, `${where} ${story.slip}`);
  }

  #controls({ steps }: StoryRun): TreeElement {
    const last = steps.length - 1;
    const speeds = SPEEDS.map((value) => ({ value, label: `${value} ×` }));
    const isPlaying = this.#stop !== undefined;
    return h(
      "div",
      { class: "controls" },
      button("first", "|◀", { "aria-label": "First step" }),
      button("back", "◀", { "aria-label": "Previous step" }),
      button("play", isPlaying ? "Pause" : "Play", { class: "strong" }),
      button("next", "▶", { "aria-label": "Next step" }),
      h("input", {
        ...{ type: "range", min: 0, max: last, value: this.#step, "data-input": "seek" },
        "aria-label": "Step",
      }),
      h("span", { class: "count" }, `${this.#step + 1} of ${last + 1}`),
      h(
        "label",
        { class: "speed" },
        h("span", { class: "unseen" }, "Speed"),
        select({ id: "speed", name: "speed", choices: speeds, chosen: "1" }),
      ),
    );
  }

  /** Switches between the two runs, and rewinds to just before they diverge. */
  #turn(): void {
    if (this.#story.withBug === undefined) return;
    this.#correct = !this.#correct;
    this.#pauseAt(Math.min(this.#step, Math.max(0, divergenceOf(this.#story) - 1)));
  }

  #pauseAt(step: number): void {
    this.#stop?.();
    this.#stop = undefined;
    this.#to(step);
  }

  #to(step: number): void {
    this.#step = Math.min(Math.max(0, step), this.#run.steps.length - 1);
  }

  #play(): void {
    if (this.#stop !== undefined) {
      this.#pauseAt(this.#step);
      return;
    }
    if (this.#step === this.#run.steps.length - 1) this.#step = 0;
    this.#later();
  }

  #later(): void {
    this.#stop = this.#parts.after(STEP_MS / Number(this.#speed), () => {
      this.#to(this.#step + 1);
      if (this.#step === this.#run.steps.length - 1) this.#stop = undefined;
      else this.#later();
      this.#parts.redraw();
    });
  }
}

/** The state of each node at each step. */
function statesOf({ steps }: StoryRun, nodes: number): NodeState[][] {
  const unknown: NodeState = { role: "follower", epoch: 0, blank: true, shows: {} };
  let current = Array.from({ length: nodes }, () => unknown);
  return steps.map((step) => {
    current = current.map((node, slot) => step.nodes[slot] ?? node);
    return current;
  });
}

/** Role labels. They must be short enough that seven fit side by side on a phone. */
const ROLES = {
  leader: "leader",
  follower: "follower",
  candidate: "electing",
  controller: "running",
} as const;

function nodeCards(nodes: readonly NodeState[], names?: readonly string[]): TreeElement {
  return h(
    "ol",
    { class: `cards lanes-${nodes.length + 1}` },
    h("li", { class: "client" }, h("strong", {}, "client")),
    nodes.map(({ role, epoch, blank, shows }, slot) => {
      const values = Object.entries(shows).map(([key, value]) => h("li", {}, `${key}=${value}`));
      const is = role === "down" ? "down" : blank ? "empty" : ROLES[role];
      return h(
        "li",
        { key: slot, class: `card-${is}` },
        h("strong", {}, names?.[slot] ?? `node ${slot}`),
        h("span", {}, is),
        role !== "down" && h("span", { class: "quiet" }, `epoch ${epoch}`),
        h("ul", {}, values),
      );
    }),
  );
}
