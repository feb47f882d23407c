// The class ServerResponse.

import { callable, coded, INIT } from "../../core/index.ts";
import { constantLine } from "./assets.ts";
import { checked, headersSent } from "./headers.ts";
import { OutgoingBase } from "./outgoing.ts";
import { STATUS_CODES } from "./statuses.ts";

const date = { second: 0, line: "" };

export class ResponseBase extends OutgoingBase {
  declare req: Loose;
  declare statusCode: number;
  declare statusMessage: string | undefined;
  declare sendDate: boolean;
  declare _sent100: boolean;
  declare _keepAliveTimeout: number;

  override [INIT](request: Loose): void {
    super[INIT]();
    this.req = request;
    this.sendDate = true;
    this._sent100 = false;
    this._keepAliveTimeout = 0;
    this._hasBody = request?.method !== "HEAD";
    this.useChunkedEncodingByDefault = request?.httpVersionMinor !== 0;
  }

  writeHead(status: number, reason?: Loose, headers?: Loose): this {
    if (this._header) throw headersSent("write");
    const code = status | 0;
    if (code < 100 || code > 999)
      throw coded("ERR_HTTP_INVALID_STATUS_CODE", `Invalid status code: ${status}`, RangeError);

    this.statusCode = code;
    if (typeof reason === "string") this.statusMessage = reason;
    else [headers, this.statusMessage] = [headers ?? reason, this.statusMessage || STATUS_CODES[code] || "unknown"];
    if (headers) this._setAll(headers);
    if (code === 204 || code === 304 || code < 200) this._hasBody = false;

    const hasDate = this.sendDate && !this._fields.date && !this._removed.includes(" date ");
    const seconds = Math.floor(this._keepAliveTimeout / 1000);
    const isCached = code === 200 && this._fields["cache-control"];
    const added =
      (hasDate ? dateLine() : "") + (isCached ? constantLine(this.req, this.getHeader("cache-control")) : "");
    this._storeHeader(
      `HTTP/1.1 ${code} ${checked("statusMessage", this.statusMessage)}\r\n${this._lines()}${added}`,
      seconds > 0 && !this._fields["keep-alive"] ? `Keep-Alive: timeout=${seconds}\r\n` : "",
    );
    return this;
  }

  override _implicitHeader(): void {
    this.writeHead(this.statusCode);
  }

  writeContinue(done?: () => void): void {
    this._sent100 = true;
    this._writeRaw("HTTP/1.1 100 Continue\r\n\r\n", "latin1", done);
  }

  writeProcessing(done?: () => void): void {
    this._writeRaw("HTTP/1.1 102 Processing\r\n\r\n", "latin1", done);
  }

  assignSocket(socket: Loose): void {
    socket.on("close", closeResponse);
    this._attach(socket);
  }

  detachSocket(socket: Loose): void {
    socket.removeListener("close", closeResponse);
    socket._httpMessage = this.socket = null;
  }
}

export const ServerResponse = callable(ResponseBase, "ServerResponse");
ResponseBase.prototype.statusCode = 200;

function closeResponse(this: Loose): void {
  this._httpMessage?._close();
}

function dateLine(): string {
  const second = Math.floor(Date.now() / 1000);
  if (second !== date.second) Object.assign(date, { second, line: `Date: ${new Date().toUTCString()}\r\n` });
  return date.line;
}
