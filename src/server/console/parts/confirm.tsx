/** Asks before an action that affects other clients. The browser's dialog handles the focus. */
import { type ComponentChildren, createContext } from "preact";
import { useCallback, useContext, useLayoutEffect, useRef, useState } from "preact/hooks";

export interface Question {
  readonly title: string;
  readonly text: string;
  readonly yes: string;
}

type Confirm = (question: Question) => Promise<boolean>;

const ConfirmContext = createContext<Confirm>(async () => false);

/** Returns a function that asks the user, and resolves to true if they confirm. */
export function useConfirm(): Confirm {
  return useContext(ConfirmContext);
}

interface Asking {
  readonly question: Question;
  readonly answer: (yes: boolean) => void;
}

/** Shows one question at a time, in the order in which they were asked. */
export function ConfirmProvider({ children }: { readonly children: ComponentChildren }) {
  const [queue, setQueue] = useState<readonly Asking[]>([]);
  const confirm = useCallback<Confirm>(
    (question) => new Promise((answer) => setQueue((all) => [...all, { question, answer }])),
    [],
  );
  const [first] = queue;
  const close = (yes: boolean) => {
    setQueue((all) => all.slice(1));
    first?.answer(yes);
  };
  return (
    <ConfirmContext.Provider value={confirm}>
      {children}
      {first && <Dialog key={first} question={first.question} answer={close} />}
    </ConfirmContext.Provider>
  );
}

function Dialog({ question: { title, text, yes }, answer }: Asking) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog
      ref={dialog}
      aria-labelledby="question-title"
      onClose={({ currentTarget }) => answer(currentTarget.returnValue === "yes")}
    >
      <form method="dialog">
        <h2 id="question-title" class="question-title">
          {title}
        </h2>
        <p class="question-text">{text}</p>
        <div class="buttons question-buttons">
          <button type="submit" value="no" class="plain">
            Cancel
          </button>
          <button type="submit" value="yes" class="strong">
            {yes}
          </button>
        </div>
      </form>
    </dialog>
  );
}
