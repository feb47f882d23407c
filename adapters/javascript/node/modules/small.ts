// The modules of Node.js that have only a few lines here.

import {
  Buffer,
  builtin,
  builtinNames,
  bytesOf,
  createRequire,
  engine,
  lazily,
  Module,
  process,
  unavailable,
} from "../core/index.ts";

declare const __OS_CONSTANTS: { errno: object; signals: object };

const LENGTH_MAX = 2 ** 31 - 1;
const STRING_LENGTH_MAX = 2 ** 30 - 1;
/** A task cannot see its limit. */
const MEMORY_BYTES = 4 * 2 ** 30;

const fixed =
  <T>(value: T) =>
  (): T =>
    value;
const nothing = (): void => {};

export const buffer = lazily(
  {
    Buffer,
    SlowBuffer: function (size: number): Buffer {
      return Buffer.alloc(size);
    },
    atob,
    btoa,
    isUtf8: (bytes: unknown): boolean => engine.isUtf8(bytesOf(bytes)),
    isAscii: (bytes: unknown): boolean => bytesOf(bytes).every((byte) => byte < 0x80),
    constants: { MAX_LENGTH: LENGTH_MAX, MAX_STRING_LENGTH: STRING_LENGTH_MAX },
    kMaxLength: LENGTH_MAX,
    kStringMaxLength: STRING_LENGTH_MAX,
    INSPECT_MAX_BYTES: 50,
  },
  ["Blob", "File"],
  (name) => builtin("internal/web")[name],
);

export const module = Object.assign(Module, {
  Module,
  builtinModules: builtinNames,
  createRequire,
  isBuiltin: (name: string): boolean => builtinNames.includes(name.replace(/^node:/, "")),
  globalPaths: [],
  enableCompileCache: nothing,
  findSourceMap: nothing,
  syncBuiltinESMExports: nothing,
  register: unavailable("module.register"),
});

export const os = {
  EOL: "\n",
  devNull: "/dev/null",
  constants: __OS_CONSTANTS,
  arch: fixed(process.arch),
  machine: fixed(process.arch),
  platform: fixed(process.platform),
  type: fixed("Linux"),
  release: fixed("6.0.0"),
  version: fixed(""),
  endianness: fixed("LE"),
  hostname: (): string => process.env.HOSTNAME ?? "localhost",
  homedir: (): string => process.env.HOME ?? "/root",
  tmpdir: (): string => process.env.TMPDIR ?? "/tmp",
  userInfo: (): object => ({ uid: 0, gid: 0, username: "root", homedir: os.homedir(), shell: null }),
  uptime: process.uptime,
  loadavg: (): number[] => [0, 0, 0],
  availableParallelism: fixed(1),
  cpus: (): object[] => [{ model: "WebAssembly", speed: 0, times: { user: 0, nice: 0, sys: 0, idle: 0, irq: 0 } }],
  totalmem: fixed(MEMORY_BYTES),
  freemem: (): number => MEMORY_BYTES - engine.memoryBytes(),
  networkInterfaces: (): object => ({
    lo: [
      {
        address: "127.0.0.1",
        netmask: "255.0.0.0",
        family: "IPv4",
        mac: "00:00:00:00:00:00",
        internal: true,
        cidr: "127.0.0.1/8",
      },
    ],
    eth0: [
      { address: "0.0.0.0", netmask: "0.0.0.0", family: "IPv4", mac: "00:00:00:00:00:00", internal: false, cidr: null },
    ],
  }),
};

export const constants = lazily(
  { ...__OS_CONSTANTS.errno, ...__OS_CONSTANTS.signals },
  ["O_RDONLY", "O_WRONLY", "O_RDWR", "O_CREAT", "O_EXCL", "O_TRUNC", "O_APPEND"],
  (name) => builtin("fs").constants[name],
);

export const tty = {
  isatty: fixed(false),
  ReadStream: unavailable("tty.ReadStream"),
  WriteStream: unavailable("tty.WriteStream"),
};

export const v8 = {
  setFlagsFromString: nothing,
  getHeapStatistics: (): object => ({
    total_heap_size: engine.memoryBytes(),
    used_heap_size: engine.memoryBytes(),
    heap_size_limit: MEMORY_BYTES,
  }),
  getHeapSpaceStatistics: (): object[] => [],
  serialize: unavailable("v8.serialize", "use JSON"),
  deserialize: unavailable("v8.deserialize", "use JSON"),
};

export const consumers = {
  async buffer(stream: AsyncIterable<unknown>): Promise<Buffer> {
    return Buffer.concat(await Array.fromAsync(stream, (chunk) => bytesOf(chunk)));
  },
  arrayBuffer: async (stream: AsyncIterable<unknown>): Promise<unknown> => (await consumers.buffer(stream)).buffer,
  text: async (stream: AsyncIterable<unknown>): Promise<string> => `${await consumers.buffer(stream)}`,
  json: async (stream: AsyncIterable<unknown>): Promise<unknown> => JSON.parse(await consumers.text(stream)),
};
