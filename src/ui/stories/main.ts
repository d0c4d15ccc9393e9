/** The browser entry point of the stories page. The stories are bundled into its script. */
import { patch } from "../patch.ts";
import { type Packed, unpack } from "./packed.ts";
import { Player } from "./player.ts";
import recorded from "./told.json";

const root = document.body;
let drawing = false;

const player = new Player({
  stories: (recorded as unknown as readonly Packed[]).map(unpack),
  redraw,
  after(ms, call) {
    const timer = setTimeout(call, ms);
    return () => clearTimeout(timer);
  },
  home: document.documentElement.dataset.home,
});

function redraw(): void {
  if (drawing) return;
  drawing = true;
  requestAnimationFrame(() => {
    drawing = false;
    patch(root, player.view());
    document.title = player.title();
    if (location.hash.slice(1) !== player.place) {
      history.replaceState(null, "", `#${player.place}`);
    }
    const slider = document.querySelector<HTMLInputElement>("input[type=range]");
    if (slider !== null) slider.value = slider.getAttribute("value") ?? "0";
    followStep();
  });
}

/** Scrolls only the diagram, never the page, so that the caption stays in place. */
function followStep(): void {
  const room = document.querySelector(".room");
  const row = document.querySelector(".row.now");
  if (room === null || row === null) return;
  const [inside, now] = [room.getBoundingClientRect(), row.getBoundingClientRect()];
  if (now.bottom > inside.bottom) room.scrollTop += now.bottom - inside.bottom;
  if (now.top < inside.top) room.scrollTop += now.top - inside.top;
}

document.addEventListener("click", ({ target }) => {
  const pressed = (target as Element).closest<HTMLElement>("button[data-do]");
  if (pressed !== null) player.act(pressed.dataset.do ?? "", { ...pressed.dataset });
});

document.addEventListener("change", ({ target }) => {
  const { id, value } = target as HTMLSelectElement;
  if (id === "story" || id === "speed") player.act(id, { value });
});

document.addEventListener("input", ({ target }) => {
  const { type, value } = target as HTMLInputElement;
  if (type === "range") player.act("seek", { value });
});

const KEYS: Readonly<Record<string, string>> = {
  ...{ ArrowRight: "next", ArrowLeft: "back", Home: "first", End: "last" },
  ...{ " ": "play", m: "version", M: "version" },
};

/** The elements that handle a key themselves. By default, these are selects and inputs. */
const KEY_HANDLERS: Readonly<Record<string, string>> = {
  ...{ " ": "select, input, button", m: "select", M: "select" },
};

document.addEventListener("keydown", (event) => {
  const { key, target, ctrlKey, metaKey, altKey } = event;
  const name = KEYS[key];
  if (name === undefined || ctrlKey || metaKey || altKey) return;
  if ((target as Element).matches(KEY_HANDLERS[key] ?? "select, input")) return;
  event.preventDefault();
  player.act(name, {});
});

addEventListener("hashchange", () => {
  if (location.hash.slice(1) !== player.place) {
    player.go(decodeURIComponent(location.hash.slice(1)));
    redraw();
  }
});

new ResizeObserver(() => {
  const room = document.querySelector("[data-measure]");
  if (room !== null) player.act("resize", { width: String(Math.floor(room.clientWidth)) });
}).observe(root);

player.go(decodeURIComponent(location.hash.slice(1)));
redraw();
