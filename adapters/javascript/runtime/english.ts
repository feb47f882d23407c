// The engine for fetch handlers formats numbers and dates only as in the United States, and without options.

import { type CollationOptions, collationOf, compare } from "./collation.ts";
import { firstLocale, replaceLocaleMethods } from "./locale-methods.ts";
import { env } from "./node/process.ts";

replaceLocaleMethods((type, method, receiver, values) => {
  if (type === "String") {
    const [other, locales, options] = values;
    return compare(receiver, other, collationOf(firstLocale(locales, env), options as CollationOptions));
  }

  const [locale, options] = [firstLocale(values[0], env), Object.keys(values[1] ?? {})];
  if (!/^en(-US)?$/i.test(locale) || options.length > 0) {
    throw new RangeError(
      `the engine for fetch handlers does not support ${method} with '${options[0] ?? locale}': ` +
        "start the application with serve of @hono/node-server, or build for Node.js with a Dockerfile",
    );
  }
  return type === "Date" ? dateText(receiver, method) : numberText((receiver as number | bigint).valueOf());
}, env);

function numberText(value: number | bigint): string {
  if (value !== value) return "NaN";

  const sign = value < 0 || Object.is(value, -0) ? "-" : "";
  const size = sign ? -value : value;
  if (size === Infinity) return `${sign}∞`;

  // The decimal digits are rounded, so that 1.0005 becomes 1.001.
  const [mantissa, exponent = "0"] = `${size}`.split("e");
  const [whole, fraction = ""] = mantissa.split(".");
  const shift = Number(exponent) - fraction.length + 4;
  const scaled =
    shift < 0 ? BigInt(whole + fraction) / 10n ** BigInt(-shift) : BigInt(whole + fraction) * 10n ** BigInt(shift);
  const digits = `${(scaled + 5n) / 10n}`.padStart(4, "0");

  const grouped = digits.slice(0, -3).replace(/\B(?=(\d{3})+$)/g, ",");
  return `${sign}${grouped}${`.${digits.slice(-3)}`.replace(/\.?0*$/, "")}`;
}

function dateText(date: Date, method: string): string {
  if (Number.isNaN(date.getTime())) return "Invalid Date";

  const day = `${date.getMonth() + 1}/${date.getDate()}/${date.getFullYear()}`;
  const rest = [date.getMinutes(), date.getSeconds()].map((it) => `${it}`.padStart(2, "0")).join(":");
  const time = `${date.getHours() % 12 || 12}:${rest} ${date.getHours() < 12 ? "AM" : "PM"}`;
  if (method === "toLocaleString") return `${day}, ${time}`;
  return method === "toLocaleDateString" ? day : time;
}
