// Applies the variable TZ to `Date`. The engine has the rules of all zones.

import { engine } from "./engine.ts";

const UTC = /^(|UTC0|GMT0|\/etc\/localtime)$/;
const SETTERS = ["Date", "FullYear", "Hours", "Milliseconds", "Minutes", "Month", "Seconds"];

export const zone = { name: "UTC" };

const corrected = new WeakSet<object>();

export function setZone(variable = ""): void {
  const given = variable.replace(/^:?(\/usr\/share\/zoneinfo\/)?/, "");
  const name = engine.setTimeZone(UTC.test(given) ? "UTC" : given);
  if (!name) throw new RangeError(`unknown time zone in TZ=${variable}: use a name such as Europe/Berlin`);

  zone.name = name;
  correctDates(globalThis);
}

/** The engine converts a local time wrongly near a change of the offset, so each such conversion is replaced. */
export function correctDates(global: Loose): void {
  if (zone.name === "UTC" || zone.name === "Etc/UTC" || corrected.has(global)) return;
  corrected.add(global);

  const { Date: Plain } = global;
  const { parse, prototype } = Plain;
  const { getTime, getTimezoneOffset, setTime } = prototype;
  const offsetMs = (date: Date): number => getTimezoneOffset.call(date) * 60_000 || 0;

  Plain.parse = (text: unknown): number => {
    const plain = `${text}`;
    return engine.atWallClock(() => parse(plain));
  };
  global.Date = prototype.constructor = new Proxy(Plain, {
    construct(_, given, actual) {
      const values = given.length > 1 ? given.map(Number) : given;
      const create = (): object => Reflect.construct(Plain, values, actual);
      return values.length > 1 || typeof values[0] === "string" ? engine.atWallClock(create) : create();
    },
  });

  for (const part of SETTERS) {
    const set = prototype[`setUTC${part}`];
    prototype[`set${part}`] = function (this: Date, ...values: unknown[]): number {
      const shown = new Plain(getTime.call(this) - offsetMs(this));
      return setTime.call(this, set.apply(shown, values) + engine.atWallClock(() => offsetMs(shown)));
    };
  }
}
