/** Renders the lessons. Their state is in lessons.ts. */
import type { LessonRun, LessonStep, LessonView } from "../../api/lessons.ts";
import { answerArea, button, card } from "../old-parts.ts";
import { type Child, h, type TreeElement } from "../tree.ts";
import { isUnderWay, type Lessons } from "./lessons.ts";

export function lessonsCard(all: Lessons): TreeElement {
  const { refused, lessons, note } = all;
  return card(
    "Lessons",
    { class: "lessons" },
    h(
      "p",
      { class: "hint" },
      refused ?? "Predict the result, then watch it run on the real nodes.",
    ),
    answerArea("lessons-answer", note),
    refused === null &&
      h(
        "ol",
        {},
        lessons.map((lesson, index) => lessonView(all, lesson, index + 1)),
      ),
  );
}

function lessonView(all: Lessons, lesson: LessonView, number: number): TreeElement {
  const { id, title } = lesson;
  const open = all.open === id;
  const head = button("lesson-open", "", {
    ...{ class: "lesson-head", "data-lesson": id },
    "aria-expanded": `${open}`,
  });
  const text = [h("span", { class: "quiet" }, number), h("span", {}, title)];
  return h(
    "li",
    { key: id, class: "lesson" },
    h("h3", {}, { ...head, children: [...text, ...markOf(all, id)] }),
    open && lessonBody(all, lesson),
  );
}

/** A badge that shows whether the prediction was correct, once the result is known. */
function markOf(all: Lessons, id: string): TreeElement[] {
  const answer = all.runOf(id)?.answer ?? null;
  if (answer === null) return [];
  const right = answer === all.predictionOf(id);
  const [tone, text] = right ? ["ok", "correct"] : ["quiet", "incorrect"];
  return [h("span", { class: `pill pill-${tone}` }, text)];
}

function lessonBody(all: Lessons, lesson: LessonView): TreeElement {
  const run = all.runOf(lesson.id);
  return h(
    "div",
    { key: "body", class: "lesson-body" },
    h("p", { class: "hint" }, lesson.chapter),
    h("p", {}, lesson.scene),
    choicesView(all, lesson, run),
    run !== undefined && [
      h(
        "ol",
        { key: "steps", class: "lesson-steps", "aria-live": "polite" },
        run.steps.map((step, index) => stepView(step, index)),
      ),
      endView(all, lesson, run),
    ],
  );
}

function choicesView(all: Lessons, lesson: LessonView, run: LessonRun | undefined): TreeElement {
  const { id, question, choices } = lesson;
  const predicted = all.predictionOf(id);
  return h(
    "fieldset",
    { class: "lesson-choices" },
    h("legend", {}, question),
    choices.map((text, choice) => {
      const cameTrue = run?.answer === choice;
      return button("lesson-predict", text, {
        ...{ key: choice, "data-lesson": id, "data-choice": choice },
        class: cameTrue ? "plain came-true" : "plain",
        "aria-pressed": `${run !== undefined && predicted === choice}`,
        disabled: all.busy || run !== undefined,
      });
    }),
  );
}

function stepView({ node, deed, outcome, tone }: LessonStep, index: number): TreeElement {
  return h(
    "li",
    { key: index, class: `lesson-step lesson-${tone}` },
    h("span", { class: "lesson-node" }, node === "" ? "cluster" : node),
    h("span", { class: "lesson-deed" }, deed),
    h("span", { class: "lesson-outcome" }, outcome),
  );
}

function endView(all: Lessons, { id, choices }: LessonView, run: LessonRun): Child {
  const { answer, explanation, problem, state } = run;
  const predicted = all.predictionOf(id);
  const right = predicted === answer;
  const verdict = right ? "Correct." : `Not quite. The answer is: ${choices[answer ?? 0]}.`;
  const busy = isUnderWay(run);
  return [
    answer !== null &&
      h(
        "p",
        { key: "end", class: `note ${right ? "" : "note-uncertain"}`.trim() },
        h("strong", {}, verdict),
        ` ${explanation}`,
      ),
    problem !== null && h("p", { key: "problem", class: "note note-failed" }, problem),
    h(
      "div",
      { key: "buttons", class: "buttons lesson-buttons" },
      busy && h("span", { class: "hint" }, stateText(state)),
      state === "running" && button("lesson-stop", "Stop", { key: "stop" }),
      !busy && state === "stopped" && h("span", { class: "hint" }, "Stopped before the end."),
      !busy && button("lesson-again", "Run again", { key: "again", "data-lesson": id }),
    ),
  ];
}

function stateText(state: LessonRun["state"]): string {
  return state === "running" ? "Running …" : "Restoring the cluster …";
}
