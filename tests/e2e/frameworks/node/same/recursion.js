const deep = [
  () =>
    (function down() {
      down();
    })(),
  () =>
    (function down() {
      [0].map(down);
    })(),
  () =>
    (function down() {
      return new Proxy({}, { get: down }).a;
    })(),
  () => JSON.stringify(JSON.parse("[".repeat(200_000) + "]".repeat(200_000))),
  () => `${Array.from({ length: 50_000 }).reduce((inner) => [inner], [])}`,
  () => [
    ...(function* down() {
      yield* down();
    })(),
  ],
];
for (const run of deep) {
  try {
    run();
  } catch (error) {
    console.log(error.name);
  }
}
