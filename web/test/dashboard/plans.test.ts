import { describe, expect, it } from "vitest";
import type { ServiceSpec } from "../../dashboard/api/details";
import { COPY_TIMEOUT_MS } from "../../dashboard/limits";
import { differences, readable } from "../../dashboard/logic/differences";
import { command, planScale, planUpdate, type Edit } from "../../dashboard/logic/plans";

const web = { id: "s1", name: "web", version: 9 };
const before = {
  image: { name: "web:1", digest: "sha256:1" },
  env: { LOG: "info", OLD: "1" },
} as unknown as ServiceSpec["task"];
const update = (edit: Partial<Edit>) =>
  planUpdate(web, before, { image: "web:1", variables: Object.entries(before.env), force: false, ...edit });

describe("command", () => {
  it("contains no character that a terminal would act on", () => {
    expect(command("a\u001b[201~'\\\r\u202e")).toBe(String.raw`minicloud $'a\x1B[201~\'\\\x0D\xE2\x80\xAE'`);
  });

  it("quotes what a shell would interpret", () => {
    expect(command("a=1", "b c", "$(d)", "it's", "", "~", "=x")).toBe(
      String.raw`minicloud a=1 'b c' '$(d)' 'it'\''s' '' '~' '=x'`,
    );
  });
});

describe("planScale", () => {
  it("sends the number that the command shows", () => {
    expect(planScale(web, "007")).toMatchObject({
      body: { services: { s1: 7 } },
      command: "minicloud service scale web=7",
    });
  });

  it.each(["", "-1", "1.5", "1e3", "99999999999"])("rejects '%s'", (input) => {
    expect(planScale(web, input)).toHaveProperty("reason");
  });
});

describe("planUpdate", () => {
  it("contains only what has changed", () => {
    expect(
      update({
        image: " web:2 ",
        variables: [
          ["LOG", "info"],
          ["NEW", "a b"],
          ["", ""],
        ],
      }),
    ).toEqual({
      method: "POST",
      path: "/v1/services/s1/update",
      body: { image: "web:2", env_add: { NEW: "a b" }, env_rm: ["OLD"], force: false, version: 9 },
      timeout_ms: COPY_TIMEOUT_MS,
      command: "minicloud service update --image web:2 --env-rm OLD --env-add 'NEW=a b' web",
    });
  });

  it("needs a change, or force", () => {
    expect(update({})).toHaveProperty("reason");
    expect(update({ force: true })).toMatchObject({
      body: { force: true },
      command: "minicloud service update --force web",
    });
  });

  it("keeps a value with a dash from becoming an option", () => {
    expect(update({ image: "--force" })).toMatchObject({ command: "minicloud service update --image=--force web" });
  });

  it("rejects invalid and repeated names", () => {
    expect(update({ variables: [["", "1"]] })).toHaveProperty("reason");
    expect(update({ variables: [["A=B", "1"]] })).toHaveProperty("reason");
    expect(
      update({
        variables: [
          ["A", "1"],
          ["A", "2"],
        ],
      }),
    ).toHaveProperty("reason");
  });
});

describe("differences", () => {
  it("writes sizes, cores and times with their units, and leaves variables as they are", () => {
    const shown = (setting: string, to: string) => Object.values(readable({ setting, from: "0", to })).join(" ");
    expect(shown("resources.limit_memory_bytes", "67108864")).toBe("resources.limit_memory not set 64m");
    expect(shown("resources.limit_cpu_millis", "500")).toBe("resources.limit_cpu not set 0.5");
    expect(shown("restart.delay_ms", "1500")).toBe("restart.delay 0s 1.5s");
    expect(shown("env.size_bytes", "1024")).toBe("env.size_bytes 0 1024");
  });

  it("lists changed, removed and added settings", () => {
    const now = { task: { env: { A: "1", B: "2" }, args: [], port: 80 } };
    const previous = { task: { env: { A: "0" }, args: ["-v"], port: 80 } };
    expect(differences(now, previous)).toEqual([
      { setting: "env.A", from: "1", to: "0" },
      { setting: "env.B", from: "2", to: null },
      { setting: "args", from: null, to: '["-v"]' },
    ]);
  });
});
