// The options of a TLS client that are stricter than the checks of the node. Each is applied or refused.

import { coded, unavailable } from "../core/index.ts";

const FIELDS =
  "subject issuer subjectaltname fingerprint fingerprint256 fingerprint512 pubkey raw serialNumber valid_from valid_to " +
  "issuerCertificate modulus exponent bits ca ext_key_usage infoAccess asn1Curve nistCurve";
/** The parts of a list of ciphers that exclude none of the node's. Many programs ask for SSLv3 to reach old servers. */
const LOOSE_CIPHERS =
  /^(ALL|DEFAULT|HIGH|MEDIUM|SSLv3|@STRENGTH|(DEFAULT)?@SECLEVEL=[0-2]|[!-](a?NULL|eNULL|ADH|EXP(ORT)?|LOW|MD5|RC4|3?DES|PSK|SRP|CAMELLIA)|)$/;
/** Those of the node for TLS 1.2. */
const SUITES = ["ECDSA", "RSA"].flatMap((signature) =>
  ["AES128-GCM-SHA256", "AES256-GCM-SHA384", "CHACHA20-POLY1305"].map((cipher) => `ECDHE-${signature}-${cipher}`),
);
const NO_TLS_1_2 = 1 << 27;

const IS_STRICTER: Record<string, (value: Loose) => boolean> = {
  ciphers: (list) => !allowsAllSuites(`${list}`.split(/[:, ]/)),
  crl: (lists) => lists.length > 0,
  ecdhCurve: (name) => name !== "auto",
  minVersion: (name) => name === "TLSv1.3",
  pskCallback: () => true,
  requestOCSP: () => true,
  secureOptions: (bits) => (bits & NO_TLS_1_2) !== 0,
  sigalgs: () => true,
};

const certificates = new WeakMap<object, { name: string; wasRead: boolean }>();

export function refuseStricter(options: Loose): void {
  if (options.key || options.pfx) unavailable("a certificate of a TLS client", "sign in with a password")();

  for (const [name, isStricter] of Object.entries(IS_STRICTER)) {
    if (options[name] && isStricter(options[name])) {
      unavailable(`this value of the TLS option ${name}`, "remove it, to use TLS 1.2 or 1.3 with modern ciphers")();
    }
  }
}

/** The node does not pass a certificate on, so each field throws. `name` is what the node has found in it. */
export function certificateFor(name: string): object {
  const [certificate, state] = [{}, { name, wasRead: false }];
  const get = (): never => ((state.wasRead = true), unreadable());
  for (const field of FIELDS.split(" ")) Object.defineProperty(certificate, field, { get, enumerable: true });
  certificates.set(certificate, state);
  return certificate;
}

/** The function of that name in node:tls. */
export function checkServerIdentity(host: string, certificate: object): Error | undefined {
  const name = certificates.get(certificate)?.name;
  return name && name.toLowerCase() === `${host}`.toLowerCase()
    ? undefined
    : coded(
        "ERR_TLS_CERT_ALTNAME_INVALID",
        `the certificate was not checked for ${host}: pass that name as servername`,
      );
}

/** Returns the error of the application's own check. A check that has needed the certificate fails. */
export function runOwnCheck(check: Callback, name: string): unknown {
  const certificate = certificateFor(name);
  try {
    return check(name, certificate) || (certificates.get(certificate)?.wasRead && unreadable());
  } catch (error) {
    return error;
  }
}

/** If a list names all suites of the node, further suites do not matter. */
function allowsAllSuites(parts: string[]): boolean {
  const namesAll = SUITES.every((suite) => parts.includes(suite));
  return parts.every((part) => LOOSE_CIPHERS.test(part) || (namesAll && /^\w[\w+-]*$/.test(part)));
}

function unreadable(): never {
  return unavailable("the content of a server's certificate", "trust only its authority, with the option ca")();
}
