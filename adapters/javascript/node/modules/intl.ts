// The global `Intl`. A class of FormatJS loads at its first use, and so does the data of each locale.

import { firstLocale } from "../../runtime/locale-methods.ts";
import { engine, lazily, process, unavailable, zone } from "../core/index.ts";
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
/** The default calendar of these languages is Buddhist or Persian. */
const OWN_CALENDAR = /^(th|fa|ps)\b/;
const FORMATTERS_MAX = 64;

const formatters = new Map<string, object>();
const loaded = new Set<string>();
let known: Set<string> | undefined;

export const Intl: Loose = lazily({ Collator, [Symbol.toStringTag]: "Intl" }, INTL_CLASSES, load);

/** The methods of the engine that ignore locales, as those of a class of Intl. */
export const formats: Record<string, (value: Loose, name: string, values: Loose[]) => unknown> = {
  Number: (value, _, [locales, options]) => shared("NumberFormat", locales, options).format(value),
  BigInt: (value, name, values) => formats.Number(value, name, values),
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
  const key = `${name} ${locales} ${zone.name} ${JSON.stringify(options)}`;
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
    const [given, own]: Loose[] = values;
    const locales = [firstLocale(given, process.env), ...[given ?? []].flat().slice(1)];
    const isLocal = name === "DateTimeFormat" && own?.timeZone === undefined;
    const options = isLocal ? Object.create(own ?? null, { timeZone: { value: zone.name } }) : own;

    if (name === "DateTimeFormat" && options.timeZone !== "UTC") evaluate("zones.js");
    if (name === "DateTimeFormat") checkCalendar(`${locales[0]}`, options.calendar);
    prepare(name, [...locales, firstLocale(undefined, process.env)]);
    return Reflect.construct(target, [locales, options], actual);
  };

  // The class itself knows only the locales that it has loaded.
  type.supportedLocalesOf = (locales: unknown): string[] =>
    Intl.getCanonicalLocales(locales).filter((tag: string) => isInImage(knownNames(tag).at(-1)));
  return new Proxy(type, { construct, apply: (target, _, values) => construct(target, values) });
}

/** FormatJS would print a Gregorian date for any calendar. */
function checkCalendar(locale: string, chosen: string | undefined): void {
  const calendar = chosen ?? /-u(?:-\w+)*?-ca-(\w+)/.exec(locale)?.[1];
  if (calendar ? !["gregory", "iso8601"].includes(calendar) : OWN_CALENDAR.test(locale)) {
    throw new RangeError(`a task lacks the calendar of '${calendar ?? locale}': set the option calendar to "gregory"`);
  }
}

/** Loads the first locale that exists. */
function prepare(name: string, locales: unknown[]): void {
  for (const needed of NEEDS[name] ?? []) if (Intl[needed].__addLocaleData) prepare(needed, locales);

  const names = locales.map(knownNames).find((it) => it.length > 0) ?? [DEFAULT_LOCALE];
  if (!isInImage(names.at(-1))) {
    throw new RangeError(
      `the image lacks the locale ${names.at(-1)}: add it to "minicloud": {"locales": [...]} in package.json`,
    );
  }
  for (const locale of names) if (engine.kind(`${FOLDER}/${name}/${locale}.js`)) evaluate(`${name}/${locale}.js`);
}

/** Returns the locales with data for a tag, such as `de` and `de-AT`. */
function knownNames(tag: unknown): string[] {
  known ??= new Set(JSON.parse(engine.decodeUtf8(engine.readFile(`${FOLDER}/locales.json`))));

  // Some languages have their data under the name of a script, as in `zh-Hant` for `zh-TW`.
  const { baseName, language, script, region } = new Intl.Locale(`${tag}`);
  const likely =
    script ?? (language === "zh" || language === "sr" ? new Intl.Locale(baseName).maximize().script : undefined);
  const names = [[language], [language, likely], [language, region], [language, likely, region]];
  return names.map((parts) => parts.join("-")).filter((it) => known?.has(it));
}

function isInImage(locale: string | undefined): boolean {
  return engine.kind(`${FOLDER}/DateTimeFormat/${locale}.js`) !== undefined;
}

function evaluate(file: string): void {
  if (loaded.has(file)) return;
  loaded.add(file);

  // Node.js has a plain space in its dates, where the data has a narrow one.
  const code = engine.decodeUtf8(engine.readFile(`${FOLDER}/${file}`));
  const plain = file.startsWith("DateTimeFormat/") ? code.replaceAll("\\u202F", " ") : code;
  engine.evaluate(plain, `node:intl/${file}`);
}
