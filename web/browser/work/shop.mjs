/**
 * The project of the test: a site with a route and a secret, a database, and a job for its migrations.
 */

import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** Would run if a view took it for markup, and would break a command that does not quote it. */
export const HOSTILE = `<img src=x onerror=alert(1)> it's "$HOME"`;

const FILES = {
  "compose.yml": `
name: shop
services:
  site:
    build: site
    x-routes: ["shop.localhost,compress=gzip"]
    environment: { GREETING: hello }
    secrets: [key]
    volumes: ["uploads:/uploads"]
    depends_on:
      migrate: { condition: service_completed_successfully }
  migrate:
    build: migrations
    environment: { DATABASE_URL: "http://db" }
    depends_on: [db]
    restart: "no"
    deploy: { mode: replicated-job }
  db:
    image: sqlite
    volumes: ["data:/data"]
secrets:
  key: { file: key.txt }
volumes:
  data:
  uploads:
`,
  "key.txt": "first key",
  "site/index.html": "<!doctype html><title>Shop</title><h1>The shop in production</h1>",
  "migrations/0001_tables.sql": "CREATE TABLE orders (item TEXT, note TEXT); CREATE TABLE coupons (code TEXT);",
};

export class Shop {
  /** What `deploy --preview` has printed. */
  preview;
  #cluster;

  constructor(cluster) {
    this.#cluster = cluster;
    for (const [path, content] of Object.entries(FILES)) this.write(path, content);
  }

  /** Returns the absolute path of the file. */
  write(path, content) {
    const file = join(this.#cluster.folder, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, content);
    return file;
  }

  deploy(...options) {
    return this.#cluster.run("deploy -f", join(this.#cluster.folder, "compose.yml"), ...options);
  }

  sql(service, statement) {
    return this.#cluster.run("sql --format csv", service, statement);
  }

  async site() {
    return (await this.#cluster.inspect("service", "shop_site")).spec;
  }
}
