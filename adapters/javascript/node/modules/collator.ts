// The class Intl.Collator, with the order of the root locale for Latin letters, digits and ASCII.

import { callable, INIT, warnOnce } from "../core/index.ts";

/** These come before the digits, in this order. */
const SIGNS = "\t\n\v\f\r _-,;:!?.'\"()[]{}@*/\\&#%`^+<=>|~$";
/** The accents in their order: acute, grave, breve, circumflex, caron, ring, diaeresis, tilde and cedilla. */
const ACCENTS = "\u0301\u0300\u0306\u0302\u030c\u030a\u0308\u0303\u0327";
const EXPANSIONS: Record<string, string> = { ß: "ss\uffff", æ: "ae\uffff", œ: "oe\uffff", ø: "o\u0338", ł: "l\u0335" };
/** The languages that do not change the order of the root locale. */
const ROOT_LANGUAGES = /^(und|en|de|fr|id|it|nl|pt)(-[A-Z]{2})?$/;
const LEVELS: Record<string, number[]> = { base: [0], accent: [0, 1], case: [0, 2], variant: [0, 1, 2] };
/** A number is padded to this length, so that its text has its order. */
const NUMBER_DIGITS = 30;

class CollatorBase {
  declare compare: (a: unknown, b: unknown) => number;
  declare _options: Loose;

  [INIT](locales?: unknown, options: Loose = {}): void {
    const [locale = "en"] = [locales ?? []].flat();
    if (!ROOT_LANGUAGES.test(`${locale}`)) warnOnce(`strings are sorted as in English, not as in the locale ${locale}`);

    const { sensitivity = "variant", numeric = false, ignorePunctuation = false, caseFirst = "false" } = options ?? {};
    this._options = { locale, sensitivity, numeric, ignorePunctuation, caseFirst };
    this.compare = (a, b) => {
      const [first, second] = [keysOf(`${a}`, this._options), keysOf(`${b}`, this._options)];
      const level = LEVELS[sensitivity].find((index) => first[index] !== second[index]);
      return level === undefined ? 0 : first[level] < second[level] ? -1 : 1;
    };
  }

  resolvedOptions(): object {
    return { ...this._options };
  }
}

export const Collator = callable(CollatorBase, "Collator");

/** Returns three texts, for the letters, their accents and their case. */
function keysOf(given: string, { numeric, ignorePunctuation, caseFirst }: Loose): string[] {
  let [letters, accents, cases] = ["", "", ""];
  const text = numeric ? given.replace(/\d+/g, (digits) => digits.padStart(NUMBER_DIGITS, "0")) : given;

  for (const character of text.normalize("NFD")) {
    const lower = character.toLowerCase();
    for (const part of EXPANSIONS[lower] ?? lower) {
      const sign = SIGNS.indexOf(part);
      if (part === "\uffff" || (part >= "\u0300" && part < "\u0370")) {
        accents += ACCENTS.includes(part) ? ACCENTS.indexOf(part) + 1 : part;
      } else if (sign < 0 || !ignorePunctuation) {
        letters += sign < 0 ? part : String.fromCharCode(sign + 1);
        accents += "0";
        cases += (lower !== character) === (caseFirst === "upper") ? "0" : "1";
      }
    }
  }
  return [letters, accents, cases];
}
