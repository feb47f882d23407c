const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");
const readline = require("node:readline");
const { pipeline } = require("node:stream/promises");

const top = fs.mkdtempSync(path.join(os.tmpdir(), "files-"));
process.chdir(top);
const attempt = (run) => {
  try {
    console.log(run());
  } catch (error) {
    console.log(error.code, error.syscall);
  }
};

fs.mkdirSync("a/b", { recursive: true });
fs.writeFileSync("a/b/text", "one\n");
fs.appendFileSync("a/b/text", "two\n");
fs.cpSync("a", "c", { recursive: true });
fs.renameSync("c/b/text", "c/moved");
attempt(() => fs.readdirSync(".", { recursive: true }).sort());
attempt(() => [
  fs.statSync("c/moved").size,
  fs.statSync("a").isDirectory(),
  fs.statSync("no", { throwIfNoEntry: false }),
]);
attempt(() => fs.readFileSync("absent"));
attempt(() => fs.mkdirSync("a"));
attempt(() => fs.rmdirSync("a"));
attempt(() => fs.writeFileSync("c/moved", "", { flag: "wx" }));
attempt(() => fs.statSync("c/moved/below"));

const fd = fs.openSync("c/moved", "r+");
const room = Buffer.alloc(3);
fs.writeSync(fd, "TWO", 4);
attempt(() => [fs.readSync(fd, room), `${room}`, fs.readSync(fd, room, 0, 3, 4), `${room}`]);
fs.readSync(fd, Buffer.alloc(100));
fs.appendFileSync("c/moved", "end");
attempt(() => [fs.readSync(fd, room), `${room}`]);
fs.ftruncateSync(fd, 5);
fs.closeSync(fd);
fs.utimesSync("c/moved", 1000, 2000);
attempt(() => [fs.statSync("c/moved").mtimeMs, fs.readFileSync("c/moved", "utf8")]);

(async () => {
  await fs.promises.writeFile("large", Buffer.alloc(300_000, "abc\n"));
  await pipeline(fs.createReadStream("large", { start: 4 }), fs.createWriteStream("copy"));
  let count = 0;
  for await (const line of readline.createInterface({ input: fs.createReadStream("copy") })) count += line.length;
  console.log(count, (await fs.promises.stat("copy")).size);

  const fd = fs.openSync("rows", "w");
  for (const row of ["head\n", "one\n"]) fs.writeSync(fd, row);
  await new Promise((done) => fs.write(fd, "two\n", done));
  fs.writeFileSync("rows", "three\n", { flag: fs.constants.O_WRONLY | fs.constants.O_APPEND });
  const handle = await fs.promises.open("more", "w");
  for (const row of ["head\n", Buffer.from("one\n"), "two\n"]) await handle.write(row);
  await handle.writeFile("three\n");
  await handle.write("H", 0);
  await handle.close();
  console.log(fs.readFileSync("rows", "utf8"), fs.readFileSync("more", "utf8"));

  await fs.promises.rm(top, { recursive: true });
  console.log(fs.existsSync(top));
})();
