// Refuses any time zone but UTC, which is the only one that the engine for fetch handlers has.

const UTC = /^:?((Etc\/)?(UTC|GMT)0?|\/etc\/localtime)?$/;

/** Throws if the variable TZ names another zone, now or after an assignment. */
export function keepUtc(env: Record<string, string>): void {
  let zone = checked(env.TZ);
  const accessor = { get: () => zone, set: (value: string) => void (zone = checked(value)) };
  Object.defineProperty(env, "TZ", { ...accessor, enumerable: zone !== undefined, configurable: true });
}

function checked(zone: string | undefined): string | undefined {
  if (UTC.test(zone ?? "")) return zone;
  throw new RangeError(
    `the engine for fetch handlers does not support TZ=${zone}: set TZ=UTC, or build for Node.js with a Dockerfile`,
  );
}
