const timer = setInterval(async () => console.log(await (await fetch("http://web/job")).text()), 100);

process.once("SIGTERM", () => {
  clearInterval(timer);
  setTimeout(() => console.log("finished the last job"), 300);
});
