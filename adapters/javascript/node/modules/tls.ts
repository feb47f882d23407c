// The module node:tls, as a client. The node does the cryptography, and checks the certificate.

import type { Duplex } from "node:stream";
import { begin, callable, cancel, coded, engine, INIT, nextTick, process, unavailable } from "../core/index.ts";
import { certificateFor, checkServerIdentity, refuseStricter, runOwnCheck } from "./tls-checks.ts";
import { connect as connectPlain, connectOptions, OPEN, Socket, SocketBase } from "./net/index.ts";

type Done = (error?: Error | null) => void;

const NO_SERVER = unavailable("a TLS server", "serve plain HTTP, and give the service a route");

class TLSSocketBase extends SocketBase {
  declare encrypted: true;
  declare authorized: boolean;
  declare alpnProtocol: false;
  declare servername: string;
  /** Carries the encrypted bytes. */
  declare _parent: Duplex & Partial<SocketBase>;
  /** The encrypted pipe of the engine. */
  declare _inner: SocketBase | undefined;

  override [INIT](transport: Loose, options: Loose = {}): void {
    if (options.isServer) NO_SERVER();
    refuseStricter(withContext(options));
    super[INIT](options);
    Object.assign(this, {
      encrypted: true,
      authorized: false,
      alpnProtocol: false,
      connecting: true,
      _parent: transport,
    });

    transport.on("error", (error: Error) => this.destroy(error));
    if (transport.connecting) transport.once("connect", () => this._shakeHands(options));
    else nextTick(() => this._shakeHands(options));
  }

  _shakeHands(options: Loose): void {
    if (this.destroyed) return;

    const { ca, checkServerIdentity: ownCheck } = withContext(options);
    const isChecked = (options.rejectUnauthorized ?? process.env.NODE_TLS_REJECT_UNAUTHORIZED !== "0") !== false;
    const name = (this.servername = options.servername || options.host || this._parent._host || "localhost");

    const id = begin((message) => {
      if (message) return void this.destroy(failureOf(message, name));
      const failure = isChecked && ownCheck && runOwnCheck(ownCheck, name);
      if (failure) return void this.destroy(failure as Error);

      this.authorized = isChecked;
      this[OPEN](clear);
      this.emit("secure");
      this.emit("secureConnect");
    }, this._holder);

    const authorities = isChecked && ca ? [ca].flat().join("\n") : undefined;
    const [clear, encrypted] =
      isChecked && !ca ? engine.secure(id, name) : engine.secureWith(id, name, authorities, isChecked);

    const inner = new Socket({ allowHalfOpen: true });
    inner._holder = { hasRef: false };
    inner[OPEN](encrypted);
    inner
      .on("error", () => {})
      .pipe(this._parent)
      .pipe(inner);
    this._parent.once("close", () => inner.end());
    this.once("close", () => (cancel(id), engine.close(clear), inner.destroy()));
    this._inner = inner;
  }

  /** Many servers, such as Redis, close without the last message of TLS. Node.js accepts that. */
  override _isEnd(message: string): boolean {
    return message.includes("without sending TLS close_notify");
  }

  override _failure(message: string, syscall: string): Error {
    return /^E[A-Z]+$/.test(message) ? super._failure(message, syscall) : coded("ECONNRESET", message);
  }

  /** What has been written must reach the transport before the socket counts as finished. */
  override _final(done: Done): void {
    super._final(() => (this._parent.writableFinished || !this._inner ? done() : this._parent.once("finish", done)));
  }

  override _destroy(error: Error | null, done: Done): void {
    super._destroy(error, done);
    this._parent.destroy();
  }

  override address(): object {
    return this._parent.address?.() ?? {};
  }

  override _remote(): [string, number] | undefined {
    return this._parent._remote?.();
  }

  override ref(): this {
    this._parent.ref?.();
    return super.ref();
  }

  override unref(): this {
    this._parent.unref?.();
    return super.unref();
  }

  getPeerCertificate(): object {
    return certificateFor(this.authorized ? this.servername : "");
  }

  getSession(): undefined {}

  isSessionReused(): boolean {
    return false;
  }
}

const TLSSocket = callable(TLSSocketBase, "TLSSocket");

function connect(...values: Loose[]): TLSSocketBase {
  const [first, onSecure] = connectOptions(values);
  const options = Object.assign({}, first, ...values.slice(1).filter((value) => typeof value === "object"));
  refuseStricter(withContext(options));

  const socket = new TLSSocket(
    options.socket ?? connectPlain({ ...options, timeout: 0, signal: undefined, allowHalfOpen: true }),
    options,
  );
  if (options.timeout) socket.setTimeout(options.timeout);
  return onSecure ? socket.once("secureConnect", onSecure) : socket;
}

/** The options of a context take precedence. */
function withContext(options: Loose): Loose {
  const given = [options, options.secureContext?.options ?? {}].flatMap(Object.entries).filter(([, value]) => value);
  return { minVersion: tls.DEFAULT_MIN_VERSION, ...Object.fromEntries(given) };
}

function failureOf(message: string, name: string): Error {
  if (/NotValidForName|not valid for name/.test(message)) {
    return coded("ERR_TLS_CERT_ALTNAME_INVALID", `the certificate is not for ${name}`);
  }
  if (/expired/i.test(message)) return coded("CERT_HAS_EXPIRED", "certificate has expired");
  return coded(/certificate/.test(message) ? "UNABLE_TO_VERIFY_LEAF_SIGNATURE" : "EPROTO", message);
}

const tls = {
  TLSSocket,
  Server: NO_SERVER,
  createServer: NO_SERVER,
  connect,
  createSecureContext: (options: object = {}): object => ({ options }),
  checkServerIdentity,
  rootCertificates: [],
  DEFAULT_MIN_VERSION: "TLSv1.2",
  DEFAULT_MAX_VERSION: "TLSv1.3",
};
export default tls;
