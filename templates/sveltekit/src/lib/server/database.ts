// The database that the environment names. The build loads this module too, so it connects at its first use.

import { type Client, createClient } from "@libsql/client";
import { env } from "$env/dynamic/private";

let client: Client | undefined;

export function database(): Client {
  if (!env.DATABASE_URL) throw new Error("DATABASE_URL is not set");
  return (client ??= createClient({ url: env.DATABASE_URL, authToken: env.DATABASE_TOKEN }));
}
