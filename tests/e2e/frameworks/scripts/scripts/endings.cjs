const ENDINGS = {
  idle() {
    setInterval(() => {}, 1000).unref();
    AbortSignal.timeout(600_000);
    setImmediate(() => console.log("late"));
    process.on("exit", (code) => console.log(`exit ${code}`));
  },
  code: () => (process.exitCode = 3),
  exit: () => setTimeout(() => process.exit(4), 1),
  timer: () => setTimeout(() => JSON.parse("{"), 1),
  forgotten: () => [1].forEach(async () => JSON.parse("{")),
  async handled() {
    const failed = Promise.reject(new Error("expected"));
    await Promise.resolve();
    await Promise.allSettled([failed, fetch("http://nowhere/")]);
    console.log(fetch("http://nowhere/").catch(() => {}) instanceof Promise);
  },
  listener: () => process.on("exit", () => JSON.parse("{")),
  caught() {
    process.on("uncaughtException", () => console.log("caught"));
    ENDINGS.timer();
  },
};

if (require.main === module) ENDINGS[process.argv[2]]();
