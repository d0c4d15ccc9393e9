/**
 * `npm run stories`: has the simulator tell all stories anew, keeps them for the page, and writes
 * the page as a folder of files that any web server, or a browser alone, can show.
 */
import { mkdirSync } from "node:fs";
import { STORY_PARTS, storiesDocument } from "../../../src/http/pages/stories.ts";
import { gatherStories, TOLD, textOf } from "./gather.ts";

const FOLDER = "dist/stories";

const text = textOf(await gatherStories());
// The page's script is built again where this file is newer.
if (
  (await Bun.file(TOLD)
    .text()
    .catch(() => "")) !== text
)
  await Bun.write(TOLD, text);
mkdirSync(FOLDER, { recursive: true });
await Bun.write(`${FOLDER}/index.html`, storiesDocument({ parts: "" }));
for (const [name, part] of Object.entries(STORY_PARTS)) {
  await Bun.write(`${FOLDER}/${name}`, await part.text());
}
await Bun.write(`${FOLDER}/icon.svg`, Bun.file("src/ui/icon.svg"));
process.stdout.write(`${FOLDER}/index.html\n`);
