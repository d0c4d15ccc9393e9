/** The browser entry point of the stories page. The stories are bundled into its script. */
import { render } from "preact";
import { StoriesPage } from "./stories-page.tsx";
import { type Packed, unpack } from "./story.ts";
import recorded from "./told.json";

const stories = (recorded as unknown as readonly Packed[]).map(unpack);
const { home, icon = "" } = document.documentElement.dataset;

render(<StoriesPage stories={stories} home={home} icon={icon} />, document.body);
