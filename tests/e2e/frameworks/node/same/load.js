// What packages such as @fastify/under-pressure measure.
const { createHistogram, monitorEventLoopDelay, performance } = require("node:perf_hooks");
const { setTimeout: sleep } = require("node:timers/promises");

const histogram = createHistogram();
for (const value of [10, 20, 30, 40]) histogram.record(value);
console.log(histogram.count, histogram.min, histogram.max, histogram.mean, histogram.percentile(50));

(async () => {
  const delays = monitorEventLoopDelay();
  console.log(delays.enable(), delays.enable(), delays.mean);
  await sleep(50);

  const first = performance.eventLoopUtilization();
  await sleep(300);
  const second = performance.eventLoopUtilization();
  for (const end = Date.now() + 200; Date.now() < end;);
  const busy = performance.eventLoopUtilization(second);
  await sleep(50);

  console.log(performance.eventLoopUtilization(second, first).idle > 100, busy.utilization > 0.9);
  console.log(delays.max > 150e6, delays.min < delays.mean, delays.disable());
})();
