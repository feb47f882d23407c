// Makes the object `console`.

import { tableOf } from "./table.ts";

export interface ConsoleParts {
  writeOutput(text: string): void;
  writeErrors(text: string): void;
  format(...values: unknown[]): string;
  inspect(value: unknown, options?: object): string;
  nowMs(): number;
}

type Method = (...values: any[]) => void;

export function createConsole({
  writeOutput,
  writeErrors,
  format,
  inspect,
  nowMs,
}: ConsoleParts): Record<string, Method> {
  const counts = new Map<string, number>();
  const startsMs = new Map<string, number>();
  let indent = "";

  function line(values: unknown[]): string {
    const text = values.length === 1 && typeof values[0] === "string" ? values[0] : format(...values);
    return `${indent}${indent ? text.replaceAll("\n", `\n${indent}`) : text}\n`;
  }

  const log = (...values: unknown[]): void => writeOutput(line(values));
  const error = (...values: unknown[]): void => writeErrors(line(values));

  function group(...values: unknown[]): void {
    if (values.length > 0) log(...values);
    indent += "  ";
  }

  function timeLog(label = "default", ...values: unknown[]): void {
    const startMs = startsMs.get(label);
    if (startMs !== undefined) log("%s: %sms", label, (nowMs() - startMs).toFixed(3), ...values);
  }

  return {
    log,
    info: log,
    debug: log,
    table: (data: unknown, keys?: string[]): void =>
      log(typeof data === "object" && data !== null ? tableOf(data, keys, inspect) : data),
    dir: (value: unknown, options?: object): void => log(inspect(value, options)),
    error,
    warn: error,
    trace: (...values: unknown[]): void => error(Object.assign(new Error(format(...values)), { name: "Trace" })),
    assert(condition: unknown, ...values: unknown[]): void {
      if (!condition) error(`Assertion failed: ${format(...values)}`);
    },

    group,
    groupCollapsed: group,
    groupEnd(): void {
      indent = indent.slice(2);
    },

    count(label = "default"): void {
      counts.set(label, (counts.get(label) ?? 0) + 1);
      log(`${label}: ${counts.get(label)}`);
    },
    countReset: (label = "default"): void => void counts.delete(label),

    time: (label = "default"): void => void startsMs.set(label, nowMs()),
    timeLog,
    timeEnd(label = "default"): void {
      timeLog(label);
      startsMs.delete(label);
    },
  };
}
