/**
 * Corrections to RapiDoc that its attributes can't make. `test/browser/swagger.test.ts` checks
 * them.
 */

/** The parts of RapiDoc's element `api-request` that are used here. */
interface Form {
  readonly method: string;
  readonly path: string;
  readonly requestPhase: string;
  readonly streaming: boolean;
  readonly stoppedWhileStreaming: boolean;
  readonly shadowRoot: { querySelectorAll(selector: string): Iterable<Field> };
  responseText: string;
  buildFetchURL(panel: unknown): string;
  onStopRequestClick(): void;
  scrollIntoView(options: { block: "end" }): void;
  addController(controller: { hostUpdate?(): void; hostUpdated?(): void }): void;
}

interface Field {
  value: string;
  readonly dataset: { readonly example: string; readonly xFillExample?: string };
}

interface Browser {
  readonly customElements: {
    get(name: "api-request"): { addInitializer(initialize: (form: Form) => void): void };
  };
  requestAnimationFrame(callback: () => void): void;
}

/** Its source text runs in the browser, so it must not refer to anything outside itself. */
function correctViewer(browser: Browser): void {
  /** RapiDoc reuses one form for all operations, with whatever was typed into its fields. */
  function resetForEachOperation(form: Form): void {
    let shown: string | undefined;
    const hostUpdated = () => {
      const operation = form.method + form.path;
      if (operation === shown) return;
      shown = operation;
      for (const field of form.shadowRoot.querySelectorAll("[data-ptype][data-example]")) {
        field.value = field.dataset.xFillExample === "no" ? "" : field.dataset.example;
      }
    };
    form.addController({ hostUpdated });
  }

  /** RapiDoc escapes all parameters, but the path of /via has its own slashes and query. */
  function sendPathAsTyped(form: Form): void {
    const buildUrl = form.buildFetchURL.bind(form);
    form.buildFetchURL = (panel) => {
      const url = buildUrl(panel);
      if (!form.path.endsWith("/{path}")) return url;
      return url.replace(/[^/]*$/, (path) => decodeURIComponent(path));
    };
  }

  /** The response appears at the end of the form, which may be far below the button. */
  function scrollToResponse(form: Form): void {
    let wasShown = false;
    const hostUpdated = () => {
      const isShown = form.responseText !== "" || ["done", "failed"].includes(form.requestPhase);
      if (isShown && !wasShown) {
        browser.requestAnimationFrame(() => form.scrollIntoView({ block: "end" }));
      }
      wasShown = isShown;
    };
    form.addController({ hostUpdated });
  }

  /** RapiDoc redraws all of a stream for each chunk, and a watch or a backup sends every key. */
  function limitStreams(form: Form): void {
    const LENGTH_MAX = 500_000;
    const NOTE = "\n\nThe response is too long for this page. Use curl to get all of it.";
    const hostUpdate = () => {
      const isStream = form.streaming || form.stoppedWhileStreaming;
      if (!isStream || form.responseText.length <= LENGTH_MAX) return;
      form.responseText = form.responseText.slice(0, LENGTH_MAX) + NOTE;
      form.onStopRequestClick();
    };
    form.addController({ hostUpdate });
  }

  for (const correct of [resetForEachOperation, sendPathAsTyped, scrollToResponse, limitStreams]) {
    browser.customElements.get("api-request").addInitializer(correct);
  }
}

/** Follows RapiDoc's own script. */
export const CORRECTIONS = `\n;(${correctViewer})(window);\n`;
