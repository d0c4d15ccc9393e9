/** The browser entry point of the playground. */
import { render } from "preact";
import { Page } from "./page.tsx";

render(<Page />, document.getElementById("app") as HTMLElement);
