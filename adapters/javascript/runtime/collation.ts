// Compares strings in the order of the root locale, for Latin letters, digits and the usual signs. Both engines use this.

export interface Collation {
  locale: string;
  sensitivity: string;
  numeric: boolean;
  ignorePunctuation: boolean;
  caseFirst: string;
}

export type CollationOptions = Partial<Collation> & { collation?: string };

/** These come first, in this order. Other signs follow them, and then the digits. */
const SIGNS = "\t\n\v\f\r \u00a0_-‐‒–—,;:!¡?¿.·'‘’‚‹›\"“”„«»()[]{}§¶@*/\\&#%‰†‡•`´^°©®+±÷×<=>¬|~";
const CURRENCIES = "¤¢$£¥€";
/** `ignorePunctuation` leaves these out. */
const PUNCTUATION = /[\p{P}\s]/u;
const SYMBOL = /\p{S}/u;
/** The accents in their order: acute, grave, breve, circumflex, caron, ring, diaeresis, tilde and cedilla. */
const ACCENTS = "\u0301\u0300\u0306\u0302\u030c\u030a\u0308\u0303\u0327";
const EXPANSIONS: Record<string, string> = {
  ß: "ss\uffff",
  æ: "ae\uffff",
  œ: "oe\uffff",
  ø: "o\u0338",
  ł: "l\u0335",
  đ: "d\u0335",
  ð: "d\uffff",
  ħ: "h\u0335",
  "…": "...",
};
/** The languages that do not change the order of the root locale. */
const ROOT_LANGUAGES = /^(?!fr-CA)(und|en|de|fr|ga|id|it|lb|ms|nl|pt|sw|xh|zu)(-[a-z]{2}|-\d{3})?$/i;
const LEVELS: Record<string, number[]> = { base: [0], accent: [0, 1], case: [0, 2], variant: [0, 1, 2] };
/** A number is padded to this length, so that its text has its order. */
const NUMBER_DIGITS = 30;

/** Throws for a locale with another order. */
export function collationOf(locale: string, options?: CollationOptions): Collation {
  const { sensitivity = "variant", numeric = false, ignorePunctuation = false, caseFirst = "false" } = options ?? {};
  if (!ROOT_LANGUAGES.test(locale) || options?.collation) {
    const order = options?.collation ?? locale;
    throw new RangeError(
      `a task cannot sort strings in the order of '${order}': pass the locale "en", or sort in the database`,
    );
  }
  if (!Object.hasOwn(LEVELS, sensitivity)) throw new RangeError(`invalid sensitivity: ${sensitivity}`);
  return { locale, sensitivity, numeric, ignorePunctuation, caseFirst };
}

export function compare(a: unknown, b: unknown, collation: Collation): number {
  const [first, second] = [keysOf(`${a}`, collation), keysOf(`${b}`, collation)];
  const level = LEVELS[collation.sensitivity].find((index) => first[index] !== second[index]);
  return level === undefined ? 0 : first[level] < second[level] ? -1 : 1;
}

/** Returns three texts, for the letters, their accents and their case. */
function keysOf(given: string, { numeric, ignorePunctuation, caseFirst }: Collation): string[] {
  let [letters, accents, cases] = ["", "", ""];
  const text = numeric ? given.replace(/\d+/g, (digits) => digits.padStart(NUMBER_DIGITS, "0")) : given;

  for (const character of text.normalize("NFD")) {
    const lower = character.toLowerCase();
    for (const part of EXPANSIONS[lower] ?? lower) {
      if (part === "\uffff" || (part >= "\u0300" && part < "\u0370")) {
        accents += ACCENTS.includes(part) ? ACCENTS.indexOf(part) + 1 : part;
      } else if (!ignorePunctuation || !PUNCTUATION.test(part)) {
        letters += weightOf(part);
        accents += "0";
        cases += (lower !== character) === (caseFirst === "upper") ? "0" : "1";
      }
    }
  }
  return [letters, accents, cases];
}

function weightOf(character: string): string {
  if (character >= "a" && character <= "z") return character;
  if (SIGNS.includes(character)) return `\x01${String.fromCharCode(SIGNS.indexOf(character))}`;
  if (CURRENCIES.includes(character)) return `\x03${CURRENCIES.indexOf(character)}`;
  return PUNCTUATION.test(character) || SYMBOL.test(character) ? `\x02${character}` : character;
}
