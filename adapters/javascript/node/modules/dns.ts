// The module node:dns. A task can only look up addresses.

import { begin, engine, nextTick, systemError, unavailable } from "../core/index.ts";
import { isIP } from "./net/addresses.ts";

type Found = { address: string; family: number };

const OTHER_RECORDS = ["resolveCname", "resolveMx", "resolveNs", "resolveSrv", "resolveTxt", "reverse"];

function find(hostname: string, options: Loose): Promise<Found[]> {
  const family = Number(`${(typeof options === "object" ? options?.family : options) ?? 0}`.replace("IPv", ""));

  return new Promise((resolve, reject) => {
    const answer = (code: string | undefined, addresses: string[] = []): void => {
      const found = addresses.map((address) => ({ address, family: isIP(address) }));
      const wanted = found.filter((it) => !family || it.family === family).sort((a, b) => a.family - b.family);
      const failure = code ?? "ENOTFOUND";
      if (wanted.length > 0) resolve(wanted);
      else reject(systemError(failure, "getaddrinfo", () => `getaddrinfo ${failure} ${hostname}`, { hostname }));
    };
    if (isIP(hostname)) answer(undefined, [hostname]);
    else engine.lookUp(begin(answer), `${hostname}`);
  });
}

function lookup(hostname: string, ...rest: Loose[]): void {
  const [callback, options] = [rest.pop(), rest[0]];
  find(hostname, options).then(
    (all) => nextTick(callback, null, ...(options?.all ? [all] : [all[0].address, all[0].family])),
    (error) => nextTick(callback, error),
  );
}

async function addresses(hostname: string, family: number, options?: Loose): Promise<unknown[]> {
  return (await find(hostname, family)).map(({ address }) => (options?.ttl ? { address, ttl: 0 } : address));
}

const resolvers: Record<string, (hostname: string, option?: Loose) => Promise<unknown>> = {
  resolve4: (hostname, options) => addresses(hostname, 4, options),
  resolve6: (hostname, options) => addresses(hostname, 6, options),
  resolve: (hostname, type = "A") =>
    resolvers[{ A: "resolve4", AAAA: "resolve6" }[type as string] ?? "reverse"](hostname),
  ...Object.fromEntries(
    OTHER_RECORDS.map((name) => [name, async () => unavailable("a record other than an address")()]),
  ),
};

const withCallbacks = Object.fromEntries(
  Object.entries(resolvers).map(([name, resolve]) => [
    name,
    (hostname: string, ...rest: Loose[]): void => {
      const callback = rest.pop();
      resolve(hostname, rest[0]).then(
        (found) => nextTick(callback, null, found),
        (error) => nextTick(callback, error),
      );
    },
  ]),
);

const shared = {
  ...Object.fromEntries(
    ["NODATA", "NOTFOUND", "NOTIMP", "SERVFAIL", "CONNREFUSED", "REFUSED", "TIMEOUT"].map((it) => [it, `E${it}`]),
  ),
  ADDRCONFIG: 32,
  V4MAPPED: 8,
  ALL: 16,
  setServers: unavailable("dns.setServers"),
  setDefaultResultOrder(): void {},
  getDefaultResultOrder: (): string => "ipv4first",
};

function moduleOf(methods: object, own: object): object {
  function Resolver(): void {}
  Object.assign(Resolver.prototype, methods, { setServers: shared.setServers, cancel(): void {} });
  return { ...shared, ...methods, ...own, Resolver };
}

const promises = moduleOf(resolvers, {
  lookup: (hostname: string, options?: Loose) => find(hostname, options).then((all) => (options?.all ? all : all[0])),
});
Object.assign(lookup, { [Symbol.for("nodejs.util.promisify.custom")]: (promises as Loose).lookup });

export default moduleOf(withCallbacks, { lookup, promises });
