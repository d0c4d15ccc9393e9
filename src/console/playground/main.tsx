/** The browser entry point of the playground. */
import { render } from "preact";

render(<main>Playground</main>, document.getElementById("app") as HTMLElement);
