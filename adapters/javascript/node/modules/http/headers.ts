// The headers of a message that is sent.

import { Stream } from "node:stream";
import { coded } from "../../core/index.ts";

const TOKEN = /^[\w!#$%&'*+.^`|~-]+$/;
const INVALID_VALUE = /[^\t\x20-\x7e\x80-\xff]/;

export class WithHeaders extends Stream {
  /** The text of the head, once it is final. */
  declare _header: string | null;
  /** The name as it was given, and the value, by the name in lower case. */
  declare _fields: Record<string, [string, Loose]>;
  /** The automatic headers that the application has removed. */
  declare _removed: string;

  setHeader(name: string, value: Loose): this {
    if (this._header) throw headersSent("set");
    validateHeaderName(name);
    validateHeaderValue(name, value);
    this._fields[name.toLowerCase()] = [name, value];
    return this;
  }

  appendHeader(name: string, value: Loose): this {
    const before = this.getHeader(name);
    return this.setHeader(name, before === undefined ? value : [before, value].flat());
  }

  setHeaders(headers: Map<string, Loose> | Headers): this {
    for (const [name, value] of headers) {
      this.setHeader(name, name === "set-cookie" && "getSetCookie" in headers ? headers.getSetCookie() : value);
    }
    return this;
  }

  getHeader(name: string): Loose {
    return this._fields[name.toLowerCase()]?.[1];
  }

  hasHeader(name: string): boolean {
    return name.toLowerCase() in this._fields;
  }

  removeHeader(name: string): void {
    if (this._header) throw headersSent("remove");
    delete this._fields[name.toLowerCase()];
    this._removed += ` ${name.toLowerCase()} `;
  }

  getHeaderNames(): string[] {
    return Object.keys(this._fields);
  }

  getRawHeaderNames(): string[] {
    return Object.values(this._fields).map(([name]) => name);
  }

  getHeaders(): Record<string, Loose> {
    const headers = Object.create(null);
    for (const name in this._fields) headers[name] = this._fields[name][1];
    return headers;
  }

  get headersSent(): boolean {
    return Boolean(this._header);
  }

  /** Takes an object, a list of pairs, or a list in which names and values alternate. */
  _setAll(headers: Loose): void {
    if (!Array.isArray(headers)) {
      for (const name of Object.keys(headers)) this.setHeader(name, headers[name]);
      return;
    }

    const flat = Array.isArray(headers[0]) ? headers.flat() : headers;
    for (let index = 0; index < flat.length; index += 2) delete this._fields[flat[index].toLowerCase()];
    for (let index = 0; index < flat.length; index += 2) this.appendHeader(flat[index], flat[index + 1]);
  }

  _lines(): string {
    let lines = "";
    for (const key in this._fields) {
      const [name, value] = this._fields[key];
      if (!Array.isArray(value)) lines += `${name}: ${value}\r\n`;
      else
        for (const each of key === "cookie" ? [value.join("; ")] : value)
          lines += `${name}: ${checked(name, each)}\r\n`;
    }
    return lines;
  }
}

export function isToken(text: unknown): boolean {
  return typeof text === "string" && TOKEN.test(text);
}

export function validateHeaderName(name: string): void {
  if (typeof name === "string" && TOKEN.test(name)) return;
  throw coded("ERR_INVALID_HTTP_TOKEN", `Header name must be a valid HTTP token ["${name}"]`, TypeError);
}

export function validateHeaderValue(name: string, value: unknown): void {
  if (value !== undefined) return void checked(name, value);
  throw coded("ERR_HTTP_INVALID_HEADER_VALUE", `Invalid value "undefined" for header "${name}"`, TypeError);
}

export function checked(name: string, value: Loose): string {
  if (!INVALID_VALUE.test(value)) return value;
  throw coded("ERR_INVALID_CHAR", `Invalid character in header content ["${name}"]`, TypeError);
}

export function headersSent(verb: string): Error {
  return coded("ERR_HTTP_HEADERS_SENT", `Cannot ${verb} headers after they are sent to the client`);
}
