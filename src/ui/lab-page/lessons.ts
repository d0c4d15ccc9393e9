/**
 * The lessons on the faults page: the user predicts a result, the cluster runs the experiment, and
 * the page compares the two. lessons-view.ts renders them.
 */
import type { LessonRun, LessonsAnswer, LessonView } from "../../api/lessons.ts";
import type { Call, Reply } from "../net/reply.ts";
import { failureNote, type Note } from "../old-parts.ts";
import type { Fields, PageParts } from "../page.ts";

const NOTHING_KNOWN: LessonsAnswer = { lessons: [], refused: null, run: null, changes: 0 };

export class Lessons {
  readonly #parts: Pick<PageParts, "ask" | "redraw">;
  /** The last run of each lesson that this page has seen. */
  readonly #runs = new Map<string, LessonRun>();
  readonly #predictions = new Map<string, number>();
  #known = NOTHING_KNOWN;
  #open: string | undefined;
  #following = false;
  note: Note | undefined;

  constructor(parts: Pick<PageParts, "ask" | "redraw">) {
    this.#parts = parts;
    void this.#follow({ path: "/lab/lessons" });
  }

  get lessons(): readonly LessonView[] {
    return this.#known.lessons;
  }

  /** Why lessons can't run on this cluster, or null if they can. */
  get refused(): string | null {
    return this.#known.refused;
  }

  /** Whether a lesson is running, possibly started from another window. */
  get busy(): boolean {
    return isUnderWay(this.#known.run);
  }

  /** The ID of the expanded lesson. Initially it is the running lesson, or else the first. */
  get open(): string | undefined {
    return this.#open ?? this.lessons[0]?.id;
  }

  runOf(lesson: string): LessonRun | undefined {
    return this.#runs.get(lesson);
  }

  /** The index of the choice that the user predicted. */
  predictionOf(lesson: string): number | undefined {
    return this.#predictions.get(lesson);
  }

  async act(name: string, { lesson = "", choice }: Fields): Promise<void> {
    if (name === "lesson-open") {
      this.#open = this.open === lesson ? "" : lesson;
      this.#parts.redraw();
    }
    if (name === "lesson-again") {
      this.#runs.delete(lesson);
      this.#parts.redraw();
    }
    if (name === "lesson-stop") await this.#follow({ method: "POST", path: "/lab/lessons/stop" });
    if (name === "lesson-predict") await this.#predict(lesson, Number(choice));
  }

  async #predict(lesson: string, choice: number): Promise<void> {
    if (this.busy) return;
    this.#predictions.set(lesson, choice);
    this.#open = lesson;
    const body = JSON.stringify({ lesson });
    await this.#follow({ method: "POST", path: "/lab/lessons/run", body });
  }

  /** Sends a request, then long-polls the running lesson until it ends. */
  async #follow(call: Call): Promise<void> {
    this.note = undefined;
    this.#take(await this.#parts.ask(call));
    if (this.#following) return;
    this.#following = true;
    while (this.busy) {
      const reply = await this.#parts.ask({ path: `/lab/lessons?after=${this.#known.changes}` });
      this.#take(reply);
      // Stop polling. The headline already reports that the server is not responding.
      if (!reply.ok) this.#known = { ...this.#known, run: null };
    }
    this.#following = false;
    this.#parts.redraw();
  }

  #take(reply: Reply): void {
    if (reply.ok) {
      const known = reply.body as unknown as LessonsAnswer;
      // Ignore a response that arrives after a newer one.
      if (known.changes >= this.#known.changes) this.#known = known;
      const { run } = this.#known;
      // Hide a run that ended before this page was opened, because it would reveal the answer.
      if (run !== null && (this.busy || this.#runs.has(run.lesson))) {
        this.#runs.set(run.lesson, run);
        this.#open ??= run.lesson;
      }
    } else {
      this.note = failureNote(reply, { isWrite: false });
    }
    this.#parts.redraw();
  }
}

/** Whether the run is still changing the cluster. */
export function isUnderWay(run: LessonRun | null | undefined): boolean {
  return run?.state === "running" || run?.state === "tidying";
}
