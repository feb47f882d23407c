// The global `Intl`. A class of FormatJS loads at its first use, and so does the data of each locale.

import { engine, lazily, unavailable, warnOnce } from "../core/index.ts";
import { INTL_CLASSES, SUPPORT_FOLDER } from "../manifest.mjs";
import { Collator } from "./collator.ts";

const FOLDER = `${SUPPORT_FOLDER}/intl`;
const DEFAULT_LOCALE = "en";

/** What each class uses of the others. */
const NEEDS: Record<string, string[]> = {
  Locale: ["getCanonicalLocales"],
  PluralRules: ["Locale"],
  ListFormat: ["Locale"],
  NumberFormat: ["PluralRules"],
  DateTimeFormat: ["NumberFormat"],
  RelativeTimeFormat: ["NumberFormat"],
};

const DATE = { usual: ["year", "month", "day"], chosenBy: ["dateStyle", "weekday", "year", "month", "day"] };
const TIME = { usual: ["hour", "minute", "second"], chosenBy: ["timeStyle", "dayPeriod", "hour", "minute", "second"] };
const PARTS_OF_METHOD: Record<string, (typeof DATE)[]> = {
  toLocaleString: [DATE, TIME],
  toLocaleDateString: [DATE],
  toLocaleTimeString: [TIME],
};
const FORMATTERS_MAX = 64;

const formatters = new Map<string, object>();
const loaded = new Set<string>();
let known: Set<string> | undefined;

export const Intl: Loose = lazily({ Collator, [Symbol.toStringTag]: "Intl" }, INTL_CLASSES, load);

/** The methods of the engine that ignore locales, as those of a class of Intl. */
export const formats: Record<string, (value: Loose, name: string, values: Loose[]) => unknown> = {
  Number: (value, _, [locales, options]) => shared("NumberFormat", locales, options).format(value),
  String: (value, _, [other, locales, options]) => shared("Collator", locales, options).compare(value, other),
  Date(value, name, [locales, options]) {
    if (Number.isNaN(value.getTime())) return "Invalid Date";

    const parts = PARTS_OF_METHOD[name];
    const hasParts = parts.some(({ chosenBy }) => chosenBy.some((key) => options?.[key] !== undefined));
    const defaults = hasParts ? [] : parts.flatMap(({ usual }) => usual.map((key) => [key, "numeric"]));
    return shared("DateTimeFormat", locales, { ...options, ...Object.fromEntries(defaults) }).format(value);
  },
};

/** It takes milliseconds to make a formatter. */
function shared(name: string, locales: unknown, options: unknown): Loose {
  const key = `${name} ${locales} ${JSON.stringify(options)}`;
  if (formatters.size >= FORMATTERS_MAX) formatters.clear();
  if (!formatters.has(key)) formatters.set(key, new Intl[name](locales, options));
  return formatters.get(key);
}

function load(name: string): unknown {
  if (!engine.kind(FOLDER)) return unavailable(`Intl.${name}`, "the build has not found a use of Intl in the code");

  // What a class needs may look for that class.
  Intl[name] = undefined;
  for (const needed of NEEDS[name] ?? []) void Intl[needed];

  // FormatJS replaces these methods, but its own would not load the data.
  const kept = [Date, Number].map((type) => Object.getOwnPropertyDescriptors(type.prototype));
  evaluate(`${name}.js`);
  const type = Intl[name];
  [Date, Number].forEach((plain, index) => Object.defineProperties(plain.prototype, kept[index]));
  if (!type.__addLocaleData) return type;

  evaluate(`${name}/${DEFAULT_LOCALE}.js`);
  const construct = (target: Loose, values: unknown[], actual = target): object => {
    prepare(name, values[0], values[1]);
    return Reflect.construct(target, values, actual);
  };
  return new Proxy(type, { construct, apply: (target, _, values) => construct(target, values) });
}

function prepare(name: string, locales: unknown, options: Loose): void {
  if (name === "DateTimeFormat" && options?.timeZone && options.timeZone !== "UTC") evaluate("zones.js");

  for (const needed of NEEDS[name] ?? []) if (Intl[needed].__addLocaleData) prepare(needed, locales, undefined);

  for (const tag of [locales ?? []].flat()) {
    const parts = `${tag}`.split("-");
    const names = parts.map((_, index) => parts.slice(0, index + 1).join("-"));
    for (const locale of names) if (engine.kind(`${FOLDER}/${name}/${locale}.js`)) evaluate(`${name}/${locale}.js`);

    known ??= new Set(JSON.parse(engine.decodeUtf8(engine.readFile(`${FOLDER}/locales.json`))));
    const best = names.findLast((locale) => known?.has(locale));
    if (best && !engine.kind(`${FOLDER}/DateTimeFormat/${best}.js`)) {
      warnOnce(
        `the image lacks the locale ${best}, so Intl uses another: add it to "minicloud": {"locales": [...]} in package.json`,
      );
    }
  }
}

function evaluate(file: string): void {
  if (loaded.has(file)) return;
  loaded.add(file);
  engine.evaluate(engine.decodeUtf8(engine.readFile(`${FOLDER}/${file}`)), `node:intl/${file}`);
}
