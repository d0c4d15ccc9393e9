/** The browser entry point of the console. */
import { render } from "preact";
import { Console } from "./console.tsx";

render(<Console />, document.body);
