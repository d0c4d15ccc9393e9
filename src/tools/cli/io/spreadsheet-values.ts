/**
 * Recognizes text that a spreadsheet may convert to a number, date, time, amount, boolean or error.
 * That depends on the program and on its user's language, so the rules err on the side of yes. They
 * leave common identifiers alone, such as `user:1`, `item5` and UUIDs.
 */

const LOCALES = (
  "ar bg ca cs da de el en es et fi fr he hi hr hu id it lt lv nb nl pl pt ro ru sk sl sr sv th " +
  "tr uk vi"
).split(" ");

const BOOLEANS = new Set(
  (
    "true false wahr falsch vrai faux verdadero verdadeiro vero falso waar onwaar sant falskt " +
    "sann usann sand falsk tosi epätosi prawda fałsz pravda nepravda igaz hamis adevărat fals " +
    "doğru yanliş yanlış истина ложь"
  ).split(" "),
);

/** The currency symbols that consist of letters and may precede an amount. */
const CURRENCY_WORDS = ["r", "rm", "rp", "rs", "kr", "fr", "ft", "zł", "kč", "lei"];

/** Whitespace may be trimmed, and `#` starts the names of errors. */
const SPECIAL_START = /^(?:\s|#|Err:\d)/;
const NUMBER_START = /^(?:[\p{Nd}(.,%\u2212]|\p{L}{0,3}\p{Sc})/u;
/** A hash or a UUID. With a single run of letters, it could be `1e5` or `1-dec`. */
const HEXADECIMAL = /^[\d-]+[a-f]+[\d-]+[a-f][\da-f-]*$/i;
const FIRST_WORD = /^[\p{L}\p{M}]+(?=[\s\d.,/-])/u;

let numberWords: ReadonlySet<string> | undefined;

export function isConverted(text: string): boolean {
  if (SPECIAL_START.test(text)) return true;
  if (!/\p{Nd}/u.test(text)) return BOOLEANS.has(text.trimEnd().toLowerCase());
  if (NUMBER_START.test(text)) return !HEXADECIMAL.test(text);
  const [word] = FIRST_WORD.exec(text) ?? [];
  if (word === undefined) return false;
  numberWords ??= new Set([...dateWords(), ...currencyWords()]);
  return numberWords.has(word.toLowerCase());
}

/** The names of months and weekdays, and their abbreviations, as in `SEPT2`. */
function* dateWords(): Generator<string> {
  for (const locale of LOCALES) {
    const month = new Intl.DateTimeFormat(locale, { month: "long" });
    const weekday = new Intl.DateTimeFormat(locale, { weekday: "long" });
    for (let at = 0; at < 12; at++) {
      for (const name of [
        month.format(new Date(2000, at)),
        weekday.format(new Date(2000, 0, at)),
      ]) {
        for (let end = 3; end <= name.length; end++) yield name.slice(0, end).toLowerCase();
      }
    }
  }
  yield "mrz";
  yield "mrt";
}

function currencyWords(): string[] {
  return [...CURRENCY_WORDS, ...Intl.supportedValuesOf("currency").map((it) => it.toLowerCase())];
}
