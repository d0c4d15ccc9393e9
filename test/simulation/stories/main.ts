/**
 * `npm run stories`: records all stories in the simulator and stores them for the page. It also
 * exports the page as static files, which work from any web server or a local folder.
 */
import { mkdirSync } from "node:fs";
import { STORY_PARTS, storiesDocument } from "../../../src/http/pages/stories.ts";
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
mkdirSync(FOLDER, { recursive: true });
await Bun.write(`${FOLDER}/index.html`, storiesDocument({ parts: "" }));
for (const [name, part] of Object.entries(STORY_PARTS)) {
  await Bun.write(`${FOLDER}/${name}`, await part.text());
}
await Bun.write(`${FOLDER}/icon.svg`, Bun.file("src/ui/icon.svg"));
process.stdout.write(`${FOLDER}/index.html\n`);
