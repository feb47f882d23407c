// What the build and the runtime agree on.

/** The module in the snapshot that has the code of the dependencies. */
export const DEPENDENCY_MODULE = "dependencies.js";

// The files of an image, relative to /app.
export const APPLICATION_CODE = ".minicloud/app.js";
export const APPLICATION_POSITIONS = ".minicloud/app.positions";
export const DEPENDENCY_POSITIONS = ".minicloud/dependencies.positions";
export const NOTICES = ".minicloud/notices.txt";

/**
 * The engine gives all evaluated code the same file name. Blank lines move the application down to this line, so
 * that a stack trace can tell it from the functions that libraries generate.
 */
export const APPLICATION_FIRST_LINE = 10_001;

/** The name of a file with code in a command, without its folder and extension. A compiler changes both. */
export const SCRIPT_FILE = /[\w.-]+(?=\.[cm]?[jt]sx?(?:[\s"']|$))/g;
