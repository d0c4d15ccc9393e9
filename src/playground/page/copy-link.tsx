/** A button that copies a link to this page. */
import { useState } from "preact/hooks";
import { Button } from "#server/console/parts/controls.tsx";

interface CopyProps {
  readonly text: string;
  readonly isOff?: boolean;
  fragment(): string;
}

export function CopyLink({ text, isOff, fragment }: CopyProps) {
  const [outcome, setOutcome] = useState<string | undefined>(undefined);
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(new URL(fragment(), location.href).href);
      setOutcome("Copied");
    } catch {
      // There is no clipboard on a plain HTTP page.
      history.replaceState(history.state, "", fragment());
      setOutcome("Copy the address bar");
    }
    setTimeout(() => setOutcome(undefined), 3_000);
  };
  return (
    <Button small onClick={copy} disabled={isOff}>
      {outcome ?? text}
    </Button>
  );
}
