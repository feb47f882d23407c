// The limits of the runtime. docs/reference/limits.md lists those that users can reach.

/** The largest body that `text()`, `json()`, `formData()` and their relatives keep in memory. */
export const BUFFERED_BODY_BYTES_MAX = 32 << 20;
/** The deepest nesting of JSON from a client. The engine traps if its stack overflows. */
export const JSON_DEPTH_MAX = 100;
export const FORM_FIELDS_MAX = 10_000;
export const MULTIPART_HEADER_BYTES_MAX = 16 << 10;
export const REDIRECTS_MAX = 20;
/** The size of the pieces in which files are read, and bodies are copied to the host. */
export const CHUNK_BYTES = 64 << 10;
/** WASI refuses a larger blocking write. */
export const LOG_WRITE_BYTES_MAX = 4096;
export const STACK_FRAMES_MAX = 30;
/** As in browsers and Node.js, a longer delay counts as the shortest one. */
export const TIMER_DELAY_MS_MAX = 2 ** 31 - 1;
/** The limit of `crypto.getRandomValues`, from the Web Cryptography API. */
export const RANDOM_BYTES_MAX = 65_536;
/** The number of results that each memo keeps, and the length of its longest key. */
export const MEMO_ENTRIES_MAX = 256;
export const MEMO_KEY_LENGTH_MAX = 256;
