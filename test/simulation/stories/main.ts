/**
 * `npm run stories`: records all stories in the simulator and stores them for the page. It also
 * exports the page as static files.
 */
import { exportPage } from "./export-page.ts";
import { gatherStories, STORIES_FILE, textOf } from "./gather.ts";

const FOLDER = "dist/stories";

const text = textOf(await gatherStories());
// Write only on a change, because a newer file triggers a rebuild of the page's script.
if (
  (await Bun.file(STORIES_FILE)
    .text()
    .catch(() => "")) !== text
)
  await Bun.write(STORIES_FILE, text);
await exportPage(FOLDER);
process.stdout.write(`${FOLDER}/index.html\n`);
