// Checks and shows addresses and ports.

import { coded } from "../../core/index.ts";

const IPV4 = /^((25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(\.(?!$)|$)){4}$/;
const GROUPS = /^([\da-f]{1,4}(:(?!$)|$))*$/i;

export const isIPv4 = (text: unknown): boolean => IPV4.test(`${text}`);
export const isIP = (text: unknown): number => (isIPv4(text) ? 4 : isIPv6(text) ? 6 : 0);

export function isIPv6(text: unknown): boolean {
  const plain = `${text}`.replace(/%[\w.:-]+$/, "").replace(/(?<=:)[\d.]+$/, (last) => (isIPv4(last) ? "0:0" : last));
  const halves = plain.split("::");
  const count = halves.flatMap((half) => (half ? half.split(":") : [])).length;
  return (
    halves.every((half) => GROUPS.test(half)) && (halves.length === 1 ? count === 8 : halves.length === 2 && count < 8)
  );
}

export function checkPort(port: unknown): number {
  const number = typeof port === "number" || (typeof port === "string" && port.trim()) ? Number(port) : NaN;
  if (Number.isInteger(number) && number >= 0 && number <= 0xffff) return number;
  throw coded("ERR_SOCKET_BAD_PORT", `Port should be >= 0 and < 65536. Received ${port}.`, RangeError);
}

export function shown(pair?: [string, number]): { address: string; family: string; port: number } | undefined {
  return pair && { address: pair[0], family: pair[0].includes(":") ? "IPv6" : "IPv4", port: pair[1] };
}
