/** The chapters, with the learner's own progress or with solutions that were handed in. */
import { useEffect, useState } from "preact/hooks";
import { Button, Field, Form } from "#server/console/parts/controls.tsx";
import { Card } from "#server/console/parts/layout.tsx";
import type { Challenge, Chapter } from "../course/challenges/challenge.ts";
import { CHAPTERS } from "../course/challenges/course.ts";
import {
  handInOf,
  NAME_LENGTH_MAX,
  replayOf,
  type Solutions,
  type Verdict,
  verdictOf,
} from "../course/solutions.ts";
import { Tick } from "./challenge-card.tsx";
import { CopyLink } from "./copy-link.tsx";
import { judged, loadProgress, saveProgress, unsaved } from "./progress.ts";
import { inSlices } from "./replays.ts";

const VERDICTS = {
  waiting: "Checking…",
  invalid: "These moves do not reach the goals",
  attacked: "Broken, but not repaired yet",
  repaired: "Repaired",
};
/** The verdicts, from worst to best. */
const RANKS: readonly Verdict[] = ["invalid", "attacked", "repaired"];

interface CourseProps {
  /** The only chapter to show. By default, all chapters are shown. */
  readonly chapter?: Chapter | undefined;
  readonly handIn?: { readonly name: string; readonly solutions: Solutions };
}

export function CourseView({ chapter, handIn }: CourseProps) {
  const progress = useProgress();
  const solutions = handIn?.solutions ?? progress;
  const verdicts = useVerdicts(solutions);
  const isJudging = [...verdicts.values()].includes(undefined);
  const chapters = chapter ? [chapter] : CHAPTERS;
  const all = chapters.flatMap(({ challenges }) => challenges);
  const open = all.filter((it) => verdicts.get(it) !== "repaired");
  const done = all.length - open.length;
  const linkTo = (challenge: Challenge) => {
    const solution = (handIn || verdicts.get(challenge) !== "invalid") && solutions.get(challenge);
    return solution ? replayOf(challenge, solution) : `#challenge=${challenge.number}`;
  };
  return (
    <div class="course">
      <header class="line">
        <h2>{handIn ? `Handed in by “${handIn.name}”` : "Break it, then repair it"}</h2>
        <p role="status">
          <progress max={all.length} value={done} aria-label="Progress" />
          {isJudging ? "Replaying the solutions…" : `${done} of ${all.length} repaired`}
        </p>
        {chapter && <a href="#challenges">All chapters</a>}
        {!handIn && !isJudging && open[0] && (
          <a class="onward" href={linkTo(open[0])}>
            {done > 0 ? "Continue" : "Start"}: {open[0].title} →
          </a>
        )}
      </header>
      <div class="columns chapters">
        {chapters.map((it) => (
          <section key={it.name} class={`card chapter-${it.name}`}>
            <h3>
              <span>{CHAPTERS.indexOf(it) + 1}</span>
              <a href={`#chapter=${it.name}`}>{it.title}</a>
            </h3>
            <p class="hint">{it.about}</p>
            {it.challenges.map((challenge) => {
              const verdict = verdicts.get(challenge) ?? (solutions.has(challenge) && "waiting");
              return (
                <a key={challenge.number} href={linkTo(challenge)} data-verdict={verdict}>
                  <Tick isDone={verdict === "repaired"} />
                  {challenge.title}
                  <small>
                    {verdict === "repaired" && chapter
                      ? challenge.lesson
                      : verdict
                        ? VERDICTS[verdict]
                        : chapter && challenge.task}
                  </small>
                </a>
              );
            })}
          </section>
        ))}
      </div>
      <div class="columns hand-in">
        {!handIn && <HandIn />}
        {handIn && !isJudging && <Restore solutions={solutions} progress={progress} />}
        <Check />
      </div>
      <p class="hint">
        The course follows <cite>Designing Data-Intensive Applications</cite>. A quorum here counts
        only followers, so the book's <i>w</i> is the quorum plus 1; multi-leader and leaderless
        replication are not shown.
      </p>
    </div>
  );
}

/** Returns the learner's solutions, and redraws when another tab saves one. */
function useProgress(): Solutions {
  const [progress, setProgress] = useState(loadProgress);
  useEffect(() => {
    const load = () => setProgress(loadProgress());
    addEventListener("storage", load);
    return () => removeEventListener("storage", load);
  }, []);
  return progress;
}

/** Replays the solutions one by one in the background, and returns the verdicts so far. */
function useVerdicts(solutions: Solutions): ReadonlyMap<Challenge, Verdict | undefined> {
  const [, redraw] = useState(0);
  const verdicts = new Map([...solutions].map((it) => [it[0], judged.get(replayOf(...it))]));
  useEffect(() => {
    const next = [...solutions].find(([challenge]) => !verdicts.get(challenge));
    if (next === undefined) return;
    return inSlices(verdictOf(...next), (it) => redraw(judged.set(replayOf(...next), it).size));
  });
  return verdicts;
}

function HandIn() {
  const [name, setName] = useState("");
  return (
    <Card title="Hand in your solutions">
      <Field label="First enter your name">
        <input maxLength={NAME_LENGTH_MAX} onInput={(it) => setName(it.currentTarget.value)} />
      </Field>
      <CopyLink
        key={name}
        isOff={!name.trim()}
        text="Copy the link to hand in"
        fragment={() => handInOf(loadProgress(), name)}
      />
      <p class={unsaved.size > 0 ? "note note-uncertain" : "hint"}>
        {unsaved.size > 0
          ? "This browser cannot save your progress; copy the link before you close the tab."
          : "Send the link to your lecturer. Your solutions are also saved in this browser."}
      </p>
    </Card>
  );
}

interface RestoreProps {
  /** The solutions of a link, which have all been judged. */
  readonly solutions: Solutions;
  readonly progress: Solutions;
}

/** Saves each of a link's solutions that gets further than the one saved in this browser. */
function Restore({ solutions, progress }: RestoreProps) {
  const saved = useVerdicts(progress);
  const rankOf = (verdict: Verdict = "invalid") => RANKS.indexOf(verdict);
  const restore = () => {
    for (const [challenge, solution] of solutions) {
      const verdict = judged.get(replayOf(challenge, solution));
      if (rankOf(verdict) > rankOf(saved.get(challenge))) saveProgress(challenge, solution);
    }
    location.hash = "challenges";
  };
  return (
    <Card title="Is this your own link?">
      <Button small onClick={restore} disabled={[...saved.values()].includes(undefined)}>
        Restore my progress
      </Button>
      <p class="hint">This adds its solutions to those that are saved in this browser.</p>
    </Card>
  );
}

function Check() {
  // Use only the link's fragment, because the rest may name a file on the student's computer.
  const check = ({ link = "" }) => {
    location.hash = `solutions=${link.replace(/\s/g, "").split("#solutions=")[1] ?? ""}`;
  };
  return (
    <Card title="For lecturers">
      <Form onSubmit={check}>
        <Field label="A link that was handed in">
          <input name="link" required />
        </Field>
        <Button small>Check it</Button>
      </Form>
      <p class="hint">Each solution is judged again. To assign a chapter, link to its title.</p>
    </Card>
  );
}
