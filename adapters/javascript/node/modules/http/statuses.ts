// The reason of each status, and the methods, as the Node.js of the build has them.

declare const __STATUS_CODES: Record<number, string>;
declare const __METHODS: string[];

export const STATUS_CODES = __STATUS_CODES;
export const METHODS = __METHODS;
