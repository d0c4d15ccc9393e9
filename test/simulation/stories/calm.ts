/**
 * Detects uneventful writes, which succeed with nothing else happening. They are narrated as one
 * step if they open a story or if there are several in a row.
 */
import { type Beat, type BeatOf, type Draft, isBeat } from "./beats.ts";
import { askedText } from "./client-words.ts";
import { type Cast, capital, namesOf } from "./names.ts";

/** Returns the beats of the uneventful writes that start at `at`, or none if there are too few. */
export function calmAt({ beats, arrows }: Draft, at: number): readonly Beat[] {
  const open = new Set<string>();
  const seen = new Set<Beat>();
  let end = at;
  let writes = 0;
  let writesAtEnd = 0;
  for (const [index, beat] of beats.slice(at).entries()) {
    if (isBeat(beat, "asks") && isWrite(beat) && beat.content.slot === slotOf(beats[at])) {
      open.add(beat.content.question.id);
      writes += 1;
    } else if (isBeat(beat, "hears") && beat.content.answer.outcome === "ok") {
      if (!open.delete(beat.content.question.id)) break;
    } else if (!isBeat(beat, "late") && !isCopying(beat)) {
      break;
    }
    seen.add(beat);
    const isUnderWay = arrows.some(({ type, leaves, arrives, wasCut }) => {
      const isLater = arrives !== null && !seen.has(arrives) && !wasCut;
      return type === "entries" && seen.has(leaves) && isLater;
    });
    if (open.size === 0 && !isUnderWay) {
      end = at + index + 1;
      writesAtEnd = writes;
    }
  }
  const isBeginning = at === 0 && beats.slice(end).some((beat) => isBeat(beat, "asks"));
  return writesAtEnd > 1 || (writesAtEnd === 1 && isBeginning) ? beats.slice(at, end) : [];
}

export function calmText(beats: readonly Beat[], cast: Cast): string {
  const asked = beats.filter((beat) => isBeat(beat, "asks")) as BeatOf<"asks">[];
  const questions = asked.map(({ content }) => content.question);
  const confirmers = beats.flatMap((beat) =>
    isBeat(beat, "sends") && beat.content.words.kind === ACKNOWLEDGED ? beat.content.from : [],
  );
  const who = [...new Set(confirmers)];
  const text = askedText(questions, asked[0]?.content.where ?? "");
  const confirm = who.length === 1 ? "confirms" : "confirm";
  const names = capital(namesOf(cast, who));
  return `${text}. ${names} ${confirm} receipt, and the client gets an acknowledgment.`;
}

/** Must match the label in words.ts. */
const ACKNOWLEDGED = "ack";

function isWrite({ content }: BeatOf<"asks">): boolean {
  const { parts, condition } = content.question;
  return (
    condition === undefined && parts.every(({ does }) => does === "write" || does === "delete")
  );
}

function slotOf(beat: Beat | undefined): number | undefined {
  return isBeat(beat, "asks") ? beat.content.slot : undefined;
}

function isCopying(beat: Beat): boolean {
  return isBeat(beat, "sends") && [ACKNOWLEDGED, "entries"].includes(beat.content.words.kind);
}
