// The signal that a program receives when its task stops. Both engines use this.

/** The shell sets `pm_id` for a program that pm2 would run. */
export function stopSignalOf(env: Record<string, string | undefined>): string {
  return env.pm_id === undefined ? "SIGTERM" : (env.PM2_KILL_SIGNAL ?? "SIGINT");
}

/** For a program without a listener. */
export function exitCodeOf(signal: string | number): number {
  return signal === "SIGINT" ? 130 : 143;
}
