// The functions that watch files, with enough time between the changes.
const fs = require("node:fs");
const { once } = require("node:events");

(async () => {
  const folder = fs.mkdtempSync(`${require("node:os").tmpdir()}/watch-`);
  const file = `${folder}/a`;

  for (const [path, change] of [
    [folder, () => fs.writeFileSync(file, "")],
    [folder, () => fs.appendFileSync(file, "more")],
    [file, () => fs.appendFileSync(file, "more")],
  ]) {
    const watcher = fs.watch(path);
    change();
    console.log(await once(watcher, "change"));
    watcher.close();
  }

  setTimeout(() => fs.appendFileSync(file, "!"), 300);
  const [now, before] = await once(
    fs.watchFile(file, { interval: 20 }, () => {}),
    "change",
  );
  fs.unwatchFile(file);
  console.log(now.size, before.size);

  setTimeout(() => fs.rmSync(file), 100);
  for await (const { eventType, filename } of fs.promises.watch(folder)) {
    console.log(eventType, filename);
    break;
  }
  fs.rmdirSync(folder);
})();
