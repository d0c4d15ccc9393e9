/** The browser entry point of the stories page. The stories are bundled into its script. */

import { render } from "preact";
import { StoriesPage } from "./stories-page.tsx";
import type { Classic, Story } from "./story.ts";
import recorded from "./told.json";

const stories = recorded as unknown as readonly (Story | Classic)[];
const { home, icon = "" } = document.documentElement.dataset;

render(<StoriesPage stories={stories} home={home} icon={icon} />, document.body);
