// Downloads from the sources of gems, with the user's mirrors, passwords and proxy. Ruby sees none of these.
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";

import { EnvHttpProxyAgent, fetch } from "undici";

const TIMEOUT_MS = 300_000;
const FILE_BYTES_MAX = 256 << 20;

export class Sources {
  /** @type {Record<string, string | undefined>} The settings of Bundler, by the names of their variables. */
  #settings;
  /** @type {string} */
  #cache;
  /** @type {Map<string, Uint8Array>} */
  #downloaded = new Map();
  /** @type {EnvHttpProxyAgent | undefined} */
  #proxy;

  /**
   * @param {{ env: Record<string, string>, settings: string }[]} installs
   * @param {string} cache A folder for files that never change.
   */
  constructor(installs, cache) {
    const own = textOf(process.env.BUNDLE_USER_CONFIG ?? join(homedir(), ".bundle", "config"));
    const ofProject = installs.flatMap((it) => [it.env, settingsOf(it.settings)]);
    this.#settings = Object.assign({}, ...ofProject, settingsOf(own), process.env);
    this.#cache = cache;

    if (Object.keys(process.env).some((name) => /^https?_proxy$/i.test(name))) {
      process.removeAllListeners("warning");
      this.#proxy = new EnvHttpProxyAgent();
    }
  }

  /** @returns {string[]} The sources of `gem install`, without their passwords. */
  ofGemrc() {
    const text = textOf(process.env.GEMRC ?? join(homedir(), ".gemrc"));
    const list = /^:?sources:(.*(?:\r?\n\s*-.*)*)/m.exec(text)?.[1] ?? "";
    return (list.match(/https?:\/\/[^\s"',\]]+/g) ?? []).map((source) => this.#withoutPassword(source).href);
  }

  /**
   * @param {string} address The URL of a source, a space, and a path in it.
   * @returns {Promise<Uint8Array | null>}
   */
  async get(address) {
    const [source, path] = address.split(" ");
    const named = this.#withoutPassword(source);
    const keys = [named.href, named.hostname, "all"].map((key) => variableOf(`mirror.${key}`));
    const mirror = keys.map((key) => this.#settings[key]).find(Boolean);
    const url = new URL(path, mirror ? this.#withoutPassword(mirror) : named);

    const kept = join(this.#cache, createHash("sha256").update(url.href).digest("hex"));
    if (existsSync(kept)) return readFileSync(kept);
    const body = await this.#download(url);

    if (body && path.endsWith(".gem")) this.#downloaded.set(kept, body);
    return body;
  }

  /**
   * Adds the downloaded gems to the cache. The installer must have checked them.
   * @returns {void}
   */
  keep() {
    mkdirSync(this.#cache, { recursive: true });
    for (const [path, body] of this.#downloaded) {
      writeFileSync(`${path}.${process.pid}`, body);
      renameSync(`${path}.${process.pid}`, path);
    }
  }

  /**
   * @param {URL} url
   * @returns {Promise<Uint8Array | null>}
   */
  async #download(url) {
    if (!/^https?:$/.test(url.protocol)) throw new Error(`the source ${url.href} is not supported: use HTTP or HTTPS`);
    const login = this.#settings[variableOf(url.hostname)];
    const basic =
      login && Buffer.from(decodeURIComponent(login.includes(":") ? login : `${login}:`)).toString("base64");
    const headers = basic ? { authorization: `Basic ${basic}` } : undefined;

    try {
      const response = await fetch(url, { headers, dispatcher: this.#proxy, signal: AbortSignal.timeout(TIMEOUT_MS) });
      const chunks = [];
      let length = 0;
      for await (const chunk of response.body ?? []) {
        if ((length += chunk.length) > FILE_BYTES_MAX) throw new Error("the file is too large");
        chunks.push(chunk);
      }

      if (response.status === 404) return null;
      if (response.ok) return Buffer.concat(chunks);
      const advice =
        response.status === 401 || response.status === 403 ? `; set ${variableOf(url.hostname)} to USER:PASSWORD` : "";
      throw new Error(`status ${response.status}${advice}`);
    } catch (error) {
      const { message, cause } = /** @type {Error & { cause?: Error }} */ (error);
      throw new Error(`cannot download ${url.href}: ${cause?.message || message}`, { cause: error });
    }
  }

  /**
   * Keeps the password of a source for its host.
   * @param {string} source
   * @returns {URL}
   */
  #withoutPassword(source) {
    const url = new URL(source.replace(/\/*$/, "/"));
    if (url.username) this.#settings[variableOf(url.hostname)] = `${url.username}:${url.password}`;
    url.username = url.password = "";
    return url;
  }
}

/**
 * @param {string} key
 * @returns {string}
 */
function variableOf(key) {
  return `BUNDLE_${key.replaceAll(".", "__").replaceAll("-", "___").toUpperCase()}`;
}

/**
 * @param {string} text A file that `bundle config` has written.
 * @returns {Record<string, string>}
 */
function settingsOf(text) {
  const lines = text.matchAll(/^(BUNDLE_\S+): +(["']?)(.*?)\2\s*$/gm);
  return Object.fromEntries(Array.from(lines, (line) => [line[1], line[3]]));
}

/**
 * @param {string} path
 * @returns {string}
 */
function textOf(path) {
  return existsSync(path) ? new TextDecoder().decode(readFileSync(path)) : "";
}
