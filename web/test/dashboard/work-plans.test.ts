import { describe, expect, it } from "vitest";
import type { Grants } from "../../dashboard/api/access";
import type { Secret } from "../../dashboard/api/data";
import type { Plan } from "../../dashboard/logic/plans";
import { grantsEdit, planRule, planRuleRemoval, planUser, planUserUpdate } from "../../dashboard/logic/plans/access";
import { planSecret, planSecretAdd, planSecretChange, planSecretRemoval } from "../../dashboard/logic/plans/secrets";
import {
  limitTexts,
  planLimits,
  planRoutes,
  planSql,
  splitRoute,
  type RouteParts,
} from "../../dashboard/logic/plans/settings";
import { comparison, planPreviewUpdate } from "../../dashboard/logic/plans/stacks";
import { backupStart, planBackupRestore, planDownload, planUndelete } from "../../dashboard/logic/plans/volumes";

const web = { id: "s1", name: "web" };

describe("planRoutes", () => {
  const taken = [{ host: "b.test", path: "/api", service: "api" }];
  const routes = (before: string[], rows: RouteParts[]) => planRoutes(web, before, rows, taken);
  const before = ["a.test,port=81,user=ops:2y:05:hash", "b.test/api"];

  it("keeps the options of a route that is renamed", () => {
    expect(
      routes(before, [
        ["c.test", splitRoute(before[0] ?? "")[1]],
        ["b.test/api", ""],
      ]),
    ).toMatchObject({
      body: { routes_rm: ["a.test"], routes_add: ["c.test,port=81,user=ops:2y:05:hash"] },
      command: "minicloud service update --route-rm a.test --route-add c.test,port=81,user=ops:2y:05:hash web",
    });
  });

  it("replaces a route whose options change", () => {
    const plan = routes(
      ["b.test"],
      [
        ["b.test", "access=sso"],
        ["", ""],
      ],
    );
    expect(plan).toMatchObject({ body: { routes_rm: [], routes_add: ["b.test,access=sso"] } });
  });

  it.each(["A.test", "a.test.", "a.test/"])("takes %s for the route a.test", (name) => {
    const rows = [...before.map(splitRoute), [name, ""] as RouteParts];
    expect(routes(before, rows)).toEqual({ reason: "Two routes have the same host and path." });
  });

  it("rejects the route of another service, unless the two share it already", () => {
    expect(routes([], [["B.test/api/", ""]])).toHaveProperty("reason", expect.stringContaining("api has the route"));
    expect(routes(["b.test/api"], [["b.test/api", "port=81"]])).toHaveProperty("command");
  });

  it("rejects no change, a route without a name, and a name that repeats", () => {
    expect(routes(before, before.map(splitRoute))).toHaveProperty("reason");
    expect(routes([], [["", "port=81"]])).toHaveProperty("reason");
    expect(
      routes(
        [],
        [
          ["a", ""],
          ["a", "port=81"],
        ],
      ),
    ).toHaveProperty("reason");
  });
});

describe("planLimits", () => {
  const before = { limit_memory_bytes: 1e8, limit_cpu_millis: 500, reserve_memory_bytes: 0, reserve_cpu_millis: 0 };

  it("sends only what changes, and 0 for an empty field", () => {
    const plan = planLimits(web, before, { ...limitTexts(before), limit_cpu_millis: "", reserve_memory_bytes: "16m" });
    expect((plan as Plan).body).toEqual({ limit_cpu_millis: 0, reserve_memory_bytes: 2 ** 24 });
    expect((plan as Plan).command).toBe("minicloud service update --limit-cpu 0 --reserve-memory 16m web");
  });

  it.each([{ reserve_memory_bytes: "1g" }, { reserve_cpu_millis: "0.6" }])("rejects %o above the limit", (edit) => {
    expect(planLimits(web, before, { ...limitTexts(before), ...edit })).toHaveProperty("reason");
  });
});

describe("planSql", () => {
  it("writes only when asked to, and keeps a comment from becoming an option", () => {
    expect(planSql("db", "-- it's\nSELECT 1", "read")).toMatchObject({
      body: { write: false },
      command: "minicloud sql --read-only -- db '-- it'\\''s\nSELECT 1'",
    });
    expect(planSql("db", "VACUUM", "write")).toMatchObject({
      body: { write: true },
      command: "minicloud sql db VACUUM",
    });
  });
});

describe("secrets", () => {
  const change = (name: string, target: string, others: string[] = []) => {
    const secrets = [name, ...others].map((id) => ({ id, name: id, labels: { stack: "shop" } }) as unknown as Secret);
    return planSecretChange(web, [{ id: name, name, target, mode: 0o400 }], secrets, "new") as Plan;
  };

  it("sends UTF-8, and shows no content", () => {
    expect(planSecret("key", "ü")).toMatchObject({
      body: { data: "w7w=" },
      command: "minicloud secret create key secret.txt",
    });
    expect(planSecret("key", "x".repeat(50_000))).toHaveProperty("reason");
  });

  it("puts the version that the manager names at the old target", () => {
    const plan = change("shop_key_2", "/etc/pass", ["shop_key"]);
    expect(plan.body).toMatchObject({ name: "shop_key", labels: { stack: "shop" } });
    expect(plan.command).toBe(
      "minicloud secret create --label stack=shop shop_key_3 secret.txt &&\n" +
        "minicloud service update --secret-rm shop_key_2 --secret-add source=shop_key_3,target=/etc/pass,mode=0400 web",
    );
    expect(plan.next?.({ name: "shop_key_4" } as object).body).toEqual({
      secrets_rm: ["shop_key_2"],
      secrets_add: [{ source: "shop_key_4", target: "/etc/pass", mode: 0o400 }],
    });
  });

  it("refuses a path that is in use, and removes only one of two paths", () => {
    const first = { id: "f1", name: "key", target: "/run/secrets/a", mode: 0o444 };
    const uses = [first, { ...first, target: "/etc/b", mode: 0o400 }];
    for (const edit of [
      { source: "a", target: "" },
      { source: "other", target: "a" },
      { source: "other", target: "/etc/b" },
    ]) {
      expect(planSecretAdd(web, uses, edit)).toHaveProperty("reason");
    }
    expect(planSecretRemoval(web, uses, first)).toHaveProperty("body", {
      secrets_rm: ["key"],
      secrets_add: [{ source: "key", target: "/etc/b", mode: 0o400 }],
    });
  });

  it("tells a version from a number in the name", () => {
    expect(change("shop_key_2", "/run/secrets/key").body).toMatchObject({ name: "shop_key" });
    expect(change("shop_2024", "/run/secrets/2024").body).toMatchObject({ name: "shop_2024" });
  });
});

describe("stacks", () => {
  it("compares as the command does", () => {
    expect([comparison("s", "1", ""), comparison("s", "", "3"), comparison("s", "1", "3")]).toEqual([
      { path: "/v1/stacks/s/differences", command: "minicloud stack diff s" },
      { path: "/v1/stacks/s/differences?to=3", command: "minicloud stack diff s 3" },
      { path: "/v1/stacks/s/differences?from=1&to=3", command: "minicloud stack diff s 1 3" },
    ]);
  });

  it("names a preview by its origin in the path, and by its stack in the command", () => {
    const preview = { name: "pr-42", origin: "shop", stack: "shop-pr-42" };
    expect(planPreviewUpdate(preview, { expires: "48h", new_link: false })).toMatchObject({
      path: "/v1/stacks/shop/previews/pr-42/update",
      body: { expires_in_ms: 172_800_000, new_link: false },
      command: "minicloud preview update --expires 48h shop-pr-42",
    });
    expect(planPreviewUpdate(preview, { expires: "soon", new_link: true })).toHaveProperty("reason");
  });
});

describe("volumes", () => {
  it("quotes the name of a download", () => {
    expect(planDownload("data@a", { path: "x/$(y)&", kind: "folder" })).toEqual({
      path: "/v1/volumes/data%40a/download?path=x%2F%24%28y%29%26",
      fileName: "$(y)&.tar",
      command: "minicloud volume cp 'data@a:/x/$(y)&' - > '$(y)&.tar'",
    });
  });

  it("restores a backup at a time, or at its end", () => {
    const restore = (at: string) =>
      planBackupRestore({ id: "v1", name: "data" }, { at, force: true }, Date.UTC(2026, 1, 1));
    expect(restore("2026-01-31T14:00:00Z")).toMatchObject({
      body: { at_ms: Date.UTC(2026, 0, 31, 14), force: true, replaces: "v1" },
      command: "minicloud volume restore --at 2026-01-31T14:00:00Z --force data",
    });
    expect(restore("")).toMatchObject({ body: { at_ms: null } });
    expect(restore("2026-02-02T00:00:00Z")).toHaveProperty("reason");
    expect([7000, 7001].map(backupStart)).toEqual([7000, 8000]);
  });

  it("undeletes by id", () => {
    expect(planUndelete({ id: "v7", name: "data" }, { name: "data", replaces: "v8" })).toMatchObject({
      body: { force: true, replaces: "v8" },
      path: "/v1/volumes/v7/undelete",
      command: "minicloud volume undelete --force v7",
    });
  });
});

describe("access", () => {
  const grants: Grants = { role: "deployer", stacks: ["shop"], hosts: ["*.test"], ports: [] };
  const edit = { ...grantsEdit(grants), name: "ci", expires: "", revoke: false, new_token: false };

  it("gives lists only to a deployer", () => {
    expect(planUser(edit)).toHaveProperty(
      "command",
      "minicloud user create --role deployer --stack shop --hosts '*.test' ci",
    );
    expect(planUser({ ...edit, role: "viewer" })).toMatchObject({ body: { grants: { stacks: [], hosts: [] } } });
  });

  it("sends only the lists that change", () => {
    const plan = planUserUpdate(grants, { ...edit, hosts: "", expires: "never" }) as Plan;
    expect(plan.body).toEqual({ role: null, hosts: [], expires_in_ms: 0, revoke: false, new_token: false });
    expect(plan.command).toBe("minicloud user update --hosts '' --expires never ci");
    expect(planUserUpdate(grants, edit)).toHaveProperty("reason");
  });

  it("makes a rule without a role", () => {
    const rule = { ...grantsEdit(null), who: "*@a.test", routes: "", previews: "shop, blog" };
    expect(planRule(rule)).toMatchObject({
      body: { grants: null, previews: ["shop", "blog"] },
      command: "minicloud sso allow --previews shop,blog '*@a.test'",
    });
    expect(planRule({ ...rule, previews: "" })).toHaveProperty("reason");
    expect(planRuleRemoval("group:a&b").path).toBe("/v1/sso/rules?name=group%3Aa%26b");
  });
});
