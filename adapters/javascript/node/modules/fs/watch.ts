// The functions of node:fs that watch files. WASI reports no changes, so they compare the files again and again.

import { basename, dirname, resolve } from "node:path";
import { abortError, builtin, Buffer, EventEmitter, setInterval, type Timeout } from "../../core/index.ts";

const WATCH_INTERVAL_MS = 500;
const WATCH_FILE_INTERVAL_MS = 5007;
const MISSING = { size: 0, ino: 0, mtimeMs: 0, mtime: new Date(0), isFile: () => false, isDirectory: () => false };

const watchedFiles = new Map<string, Watcher>();

class Watcher extends EventEmitter {
  #timer: Timeout;

  constructor(compare: () => void, intervalMs: number, { persistent = true }: Loose) {
    super();
    this.#timer = setInterval(compare, intervalMs);
    if (!persistent) this.unref();
  }

  close(): void {
    this.#timer.close();
    queueMicrotask(() => this.emit("close"));
  }

  ref(): this {
    this.#timer.ref();
    return this;
  }

  unref(): this {
    this.#timer.unref();
    return this;
  }
}

export function watch(given: unknown, ...values: Loose[]): Watcher {
  const [path, options, listener] = argumentsOf(given, values);
  const isFolder = builtin("fs").statSync(path).isDirectory();
  const read = (): Map<string, string> =>
    isFolder ? versionsOf(path, namesIn(path, options)) : versionsOf(dirname(path), [basename(path)]);
  const report = (event: string, name: string): boolean =>
    watcher.emit("change", event, options.encoding === "buffer" ? Buffer.from(name) : name);

  let before = read();
  const compare = (): void => {
    const [old, now] = [before, read()];
    before = now;
    for (const name of new Set([...old.keys(), ...now.keys()])) {
      if (old.has(name) !== now.has(name)) report("rename", name);
      else if (old.get(name) !== now.get(name)) report("change", name);
    }
  };

  const watcher = new Watcher(compare, WATCH_INTERVAL_MS, options);
  options.signal?.addEventListener("abort", () => watcher.close());
  return listener ? watcher.on("change", listener) : watcher;
}

export async function* watchEvents(path: unknown, options: Loose = {}): AsyncGenerator<object> {
  if (options.signal?.aborted) throw abortError(options.signal.reason);

  const watcher = watch(path, options);
  try {
    for await (const [eventType, filename] of builtin("events").on(watcher, "change", { signal: options.signal })) {
      yield { eventType, filename };
    }
  } finally {
    watcher.close();
  }
}

export function watchFile(given: unknown, ...values: Loose[]): Watcher {
  const [path, options, listener] = argumentsOf(given, values);
  if (!watchedFiles.has(path)) {
    let before = statusOf(path);
    const compare = (): void => {
      const [old, now] = [before, statusOf(path)];
      before = now;
      if (versionOf(old) !== versionOf(now)) watcher.emit("change", now, old);
    };
    const watcher = new Watcher(compare, options.interval ?? WATCH_FILE_INTERVAL_MS, options);
    watchedFiles.set(path, watcher);
  }
  return watchedFiles.get(path)!.on("change", listener!);
}

export function unwatchFile(given: unknown, listener?: Callback): void {
  const [path] = argumentsOf(given, []);
  const watcher = watchedFiles.get(path);
  if (listener) watcher?.off("change", listener);
  if (listener && watcher?.listenerCount("change")) return;

  watcher?.close();
  watchedFiles.delete(path);
}

function argumentsOf(path: unknown, values: Loose[]): [string, Loose, Callback | undefined] {
  const text = (path as Loose)?.href ? builtin("url").fileURLToPath(path) : `${path}`;
  const [first] = values;
  const options = typeof first === "string" ? { encoding: first } : typeof first === "object" && first;
  return [resolve(text), options || {}, values.find((it) => typeof it === "function")];
}

function namesIn(folder: string, { recursive }: Loose): string[] {
  return orElse(() => builtin("fs").readdirSync(folder, { recursive }), []);
}

function versionsOf(folder: string, names: string[]): Map<string, string> {
  const found = names.map((name) => [name, statusOf(resolve(folder, name))]).filter(([, status]) => status !== MISSING);
  return new Map(found.map(([name, status]) => [name, status.isDirectory() ? "" : versionOf(status)]));
}

function statusOf(path: string): Loose {
  return orElse(() => builtin("fs").statSync(path), MISSING);
}

function versionOf({ size, mtimeMs }: Loose): string {
  return `${size} ${mtimeMs}`;
}

/** A file can vanish at any time. */
function orElse<T>(read: () => T, missing: T): T {
  try {
    return read();
  } catch {
    return missing;
  }
}
