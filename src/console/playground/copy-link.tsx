/** A button that copies a link to this page. */
import { useState } from "preact/hooks";
import { Button } from "../parts/controls.tsx";

export function CopyLink({ text, fragment }: { readonly text: string; fragment(): string }) {
  const [outcome, setOutcome] = useState<string | undefined>(undefined);
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(new URL(fragment(), location.href).href);
      setOutcome("Copied");
    } catch {
      // There is no clipboard on a plain HTTP page.
      history.replaceState(null, "", fragment());
      setOutcome("Copy the address bar");
    }
    setTimeout(() => setOutcome(undefined), 3_000);
  };
  return (
    <Button small onClick={copy}>
      {outcome ?? text}
    </Button>
  );
}
