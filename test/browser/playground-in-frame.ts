/** Uses the playground's page from a script, for a browser that Playwright cannot drive. */

/** The parts of the DOM that this script uses. The tests are compiled without its types. */
interface Element {
  readonly textContent: string;
  click(): void;
}
interface Frame {
  src: string;
  style: string;
  onload(): void;
  readonly contentDocument: { querySelectorAll(selector: string): Iterable<Element> };
  readonly contentWindow: { readonly location: { hash: string; reload(): void } };
}
declare const document: {
  createElement(name: "iframe"): Frame;
  readonly documentElement: { append(frame: Frame): void };
};

async function until<T>(find: () => T | undefined | false): Promise<T> {
  for (;;) {
    const found = find();
    if (found) return found;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/** Solves a challenge, reloads, and runs a story and the experiment. Returns what the page says. */
export async function run(html: string): Promise<string[]> {
  const frame = document.createElement("iframe");
  const loaded = () => new Promise<void>((resolve) => Object.assign(frame, { onload: resolve }));
  const find = (selector: string, text = "") =>
    until(() =>
      [...frame.contentDocument.querySelectorAll(selector)].find((it) =>
        it.textContent.includes(text),
      ),
    );
  const click = async (selector: string, text = "") => (await find(selector, text)).click();
  const read = async (selector: string, text = "") => (await find(selector, text)).textContent;
  const go = (hash: string) => Object.assign(frame.contentWindow.location, { hash });

  frame.src = `${URL.createObjectURL(new Blob([html], { type: "text/html" }))}#challenge=2`;
  frame.style = "width: 1280px; height: 800px";
  document.documentElement.append(frame);
  await loaded();
  await click('[data-move^="hold A-C-entries"]');
  await find('[data-move^="release A-C-entries"]');
  await click(".time button", "Play");
  await find(".says", "OK, version 1");
  await click('[data-move="read 1 C x local"]');
  await click(".repair button", "Read at the leader");
  await until(() => frame.contentWindow.location.hash.includes("repair="));
  frame.contentWindow.location.reload();
  await loaded();
  const verdict = await read(".repair .note strong");
  go("challenges");
  const score = await read(".course header p", "repaired");
  go("no-fence/bug/5");
  const harm = await read(".telling .note-failed");
  go("experiment&from=50&to=50");
  await click("button", "Run the experiment");
  await find(".prediction .note");
  return [verdict, score, harm, await read(".prediction td:nth-of-type(2)")];
}
