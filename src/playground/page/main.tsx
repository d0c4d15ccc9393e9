/** The browser entry point of the playground. */
import { render } from "preact";
import { Page } from "./page.tsx";

// This is the newest feature of JavaScript that the nodes use.
const page =
  "getOrInsert" in Map.prototype ? (
    <Page />
  ) : (
    <main>This browser is too old for the playground; update it.</main>
  );
render(page, document.getElementById("app") as HTMLElement);
