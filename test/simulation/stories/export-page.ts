/** Exports the stories page as static files, which work from any web server or a local folder. */
import { basename } from "node:path";
import { STORY_PARTS, storiesDocument } from "../../../src/http/pages/stories.ts";

/** Creates the folder if it is missing. */
export async function exportPage(folder: string): Promise<void> {
  await Bun.write(`${folder}/index.html`, storiesDocument({ parts: "" }));
  for (const [path, part] of Object.entries(STORY_PARTS)) {
    await Bun.write(`${folder}/${basename(path)}`, await part.text());
  }
  await Bun.write(
    `${folder}/icon.svg`,
    Bun.file(`${import.meta.dir}/../../../src/console/icon.svg`),
  );
}
