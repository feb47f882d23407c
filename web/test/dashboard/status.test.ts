import { describe, expect, it } from "vitest";
import type { ClusterNode, Problem, Service } from "../../dashboard/api/types";
import { nodeName, serviceStatus, worst } from "../../dashboard/logic/status";

const web = { name: "web", replicas_running: 2, replicas_desired: 2, job: null, update: null } as Service;
const calm = { problems: [], bottleneck: null };
const problem = (subject: string) => ({ severity: "problem", kind: "crashing", subject, name: "web" }) as Problem;

describe("serviceStatus", () => {
  it("follows the tasks if nothing is wrong", () => {
    expect(serviceStatus(web, calm).label).toBe("running");
    expect(serviceStatus({ ...web, replicas_running: 1 }, calm).label).toBe("starting");
    expect(serviceStatus({ ...web, replicas_running: 0, replicas_desired: 0 }, calm).label).toBe("stopped");
    expect(serviceStatus({ ...web, replicas_running: 0, job: { completed: 2, total: 2 } }, calm).label).toBe(
      "complete",
    );
  });

  it("prefers a problem of the service to the bottleneck", () => {
    expect(serviceStatus(web, { problems: [problem("service")], bottleneck: "web" }).label).toBe("crashing");
    expect(serviceStatus(web, { problems: [problem("volume")], bottleneck: "web" }).label).toBe("bottleneck");
  });
});

it("a stack has the status of its worst service", () => {
  expect(
    worst([
      { tone: "ok", label: "a" },
      { tone: "problem", label: "b" },
      { tone: "warning", label: "c" },
    ]).label,
  ).toBe("b");
});

it("a node whose hostname is not unique is named by its id", () => {
  const nodes = [
    ["n1", "a"],
    ["n2", "b"],
    ["n3", "b"],
  ].map(([id, hostname]) => ({ id, hostname }) as ClusterNode);
  expect(nodes.map((node) => nodeName(node, nodes))).toEqual(["a", "n2", "n3"]);
});
