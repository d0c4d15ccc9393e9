/** Runs a page in the browser: renders its views and passes user events to it. */

import type { Live } from "./live.ts";
import { ask } from "./net/ask.ts";
import { listen } from "./net/listen.ts";
import type { Fields, Page, PageParts } from "./page.ts";
import { patch } from "./patch.ts";

const root = document.body;

let page: Page;
let drawing = false;

/** Call this once per document. */
export function run(create: (parts: PageParts) => Page & { readonly live: Live }): void {
  const created = create({ ask, listen, redraw, now: () => Date.now() });
  page = created;
  listenToUser();
  redraw();
  void created.live.refreshNow();
}

/** Redraws at most once per frame. A hidden tab gets no frames, so it uses a timer. */
function redraw(): void {
  if (drawing) return;
  drawing = true;
  const draw = () => {
    drawing = false;
    patch(root, page.view());
    if (document.title !== page.title()) document.title = page.title();
    openDialogs();
    observeWidth();
  };
  if (document.hidden) setTimeout(draw);
  else requestAnimationFrame(draw);
}

function act(name: string | undefined, fields: Fields): void {
  if (name !== undefined) void page.act(name, fields);
}

/** The dialogs whose `close` event has not fired yet. */
const asking = new WeakSet<HTMLDialogElement>();

/**
 * Opens each new dialog once. A closed dialog stays in the document until its `close` event is
 * handled. A redraw in between must not reopen it, or the focus would be lost.
 */
function openDialogs(): void {
  for (const dialog of document.querySelectorAll<HTMLDialogElement>("dialog[data-modal]")) {
    if (asking.has(dialog)) continue;
    asking.add(dialog);
    dialog.returnValue = "no";
    const closed = () => {
      asking.delete(dialog);
      act("answered", { answer: dialog.returnValue });
    };
    dialog.addEventListener("close", closed, { once: true });
    dialog.showModal();
  }
}

const observer = new ResizeObserver(([entry]) => {
  if (entry !== undefined) act("resize", { width: String(Math.floor(entry.contentRect.width)) });
});
let observed: Element | null = null;

function observeWidth(): void {
  const element = document.querySelector("[data-measure]");
  if (element === observed) return;
  observer.disconnect();
  observed = element;
  if (element !== null) observer.observe(element);
}

function listenToUser(): void {
  document.addEventListener("submit", (event) => {
    const form = event.target as HTMLFormElement;
    if (form.method === "dialog") return;
    event.preventDefault();
    const button = event.submitter as HTMLButtonElement | null;
    act(button?.value || form.dataset.do, fieldsOf(form));
  });

  document.addEventListener("click", (event) => {
    const button = (event.target as Element).closest<HTMLElement>("button[data-do]");
    if (button !== null) act(button.dataset.do, { ...button.dataset });
  });

  document.addEventListener("change", (event) => {
    const control = event.target as HTMLSelectElement;
    act(control.dataset.change, { value: control.value });
  });

  document.addEventListener("input", (event) => {
    const control = event.target as HTMLInputElement;
    const form = control.form;
    if (form !== null) act(control.dataset.input, fieldsOf(form));
  });

  document.addEventListener("pointerover", pointAt);
  document.addEventListener("pointermove", pointAt);
  document.addEventListener("visibilitychange", () => page.setHidden(document.hidden));
}

/** Reports the pointer's position over a strip, in CSS pixels relative to that strip. */
function pointAt(event: PointerEvent): void {
  const strip = (event.target as Element).closest("[data-strip]");
  if (strip === null) return;
  const { left, top } = strip.getBoundingClientRect();
  act("point", { x: String(event.clientX - left), y: String(event.clientY - top) });
}

function fieldsOf(form: HTMLFormElement): Fields {
  const fields: Record<string, string> = {};
  for (const [name, value] of new FormData(form)) {
    if (typeof value === "string") fields[name] = value;
  }
  return fields;
}
