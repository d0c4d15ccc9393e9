/** The browser entry point of the faults page. */
import { run } from "../run.ts";
import { LabPage } from "./lab-page.ts";
import { Lessons } from "./lessons.ts";
import { lessonsCard } from "./lessons-view.ts";

run((parts) => {
  const lessons = new Lessons(parts);
  const card = {
    view: () => lessonsCard(lessons),
    act: lessons.act.bind(lessons),
  };
  return new LabPage(parts, [card]);
});
