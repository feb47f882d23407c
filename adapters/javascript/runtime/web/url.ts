// Installs URL and URLSearchParams of the reference implementation, with a shortcut for the usual addresses.
//
// Its parser takes one step of a state machine for each character, which costs more than the rest of a request.

import { URL, URLSearchParams } from "whatwg-url";
import inner from "whatwg-url/lib/URL-impl.js";
import machine, { type UrlRecord } from "whatwg-url/lib/url-state-machine.js";

export { URL, URLSearchParams };

// These match only what the parser would leave as it is. The last label of a host starts with a letter, because the
// parser normalizes numbers; an IPv4 address must already be normal.
const OCTET = String.raw`(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)`;
const HOST = String.raw`(?:[a-z\d_-]+\.)*[a-z][a-z\d_-]*|(${OCTET}(?:\.${OCTET}){3})`;
const PATH = String.raw`[\w!$%&()*+,./:;=@~-]*`;
const QUERY = String.raw`(?:\?([\w!$%&()*+,./:;=?@[\]~-]*))?`;
const ABSOLUTE = new RegExp(String.raw`^(https?)://(${HOST})(?::(\d{1,5}))?(?:/(${PATH}))?${QUERY}$`);
const RELATIVE = new RegExp(String.raw`^(?!//|[^/]*:)(?=[^?])(${PATH})${QUERY}$`);
const NEEDS_PARSER = /xn--|(?:^|\/)\.\.?(?:[/?]|$)|%2e/i;
const DEFAULT_PORTS: Record<string, number> = { http: 80, https: 443 };

const parse = machine.basicURLParse;

machine.basicURLParse = (input, options) => {
  const isPlain = !options?.url && !options?.encoding && !NEEDS_PARSER.test(input);
  return (isPlain && (absolute(input) ?? relative(input, options?.baseURL))) || parse(input, options);
};

// Applications recognize an invalid address by the code of Node.js.
inner.implementation = new Proxy(inner.implementation, {
  construct(Implementation, values) {
    try {
      return new Implementation(...values);
    } catch (error) {
      throw Object.assign(error as Error, { code: "ERR_INVALID_URL", input: values[1][0] });
    }
  },
});

function absolute(input: string): UrlRecord | undefined {
  const match = ABSOLUTE.exec(input);
  if (!match) return undefined;

  const [, scheme, name, address, digits, path = "", query = null] = match;
  const port = digits === undefined || Number(digits) === DEFAULT_PORTS[scheme] ? null : Number(digits);
  if (port !== null && port > 0xffff) return undefined;

  const host = address ? address.split(".").reduce((sum, octet) => sum * 256 + Number(octet), 0) : name;
  return { scheme, username: "", password: "", host, port, path: path.split("/"), query, fragment: null };
}

function relative(input: string, base?: UrlRecord | null): UrlRecord | undefined {
  const match = base && (base.scheme === "http" || base.scheme === "https") && RELATIVE.exec(input);
  if (!match) return undefined;

  const [, text, query = null] = match;
  const path = text.startsWith("/") ? text.slice(1).split("/") : [...base.path.slice(0, -1), ...text.split("/")];
  return { ...base, path, query, fragment: null };
}

Object.assign(globalThis, { URL, URLSearchParams });
