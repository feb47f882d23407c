import { expect, it } from "vitest";
import type { Forecast } from "../../dashboard/api/details";
import { asDrain } from "../../dashboard/logic/drain";

const pinned = { subject: "service", name: "web", summary: "web would run 0 of 1 task: no suitable node." };
const loss: Forecast = {
  keeps_quorum: true,
  moves: [],
  volume_moves: [],
  outages: [
    pinned,
    { subject: "service", name: "db", summary: "db would run 0 of 1 task: it waits for volume 'data'." },
    { subject: "volume", name: "data", summary: "Volume data would be missing: its data is only on node2." },
  ],
  warnings: ["The cluster could not lose another manager."],
};

it("a drain moves the volume that a loss would take away", () => {
  expect(asDrain(loss)).toMatchObject({ outages: [pinned], warnings: [expect.stringMatching(/^db has a volume/)] });
});

it("a loss without a quorum says nothing about a drain", () => {
  expect(asDrain({ ...loss, keeps_quorum: false })).toBeNull();
});
