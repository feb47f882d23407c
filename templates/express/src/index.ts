// Connects the application to the database that the environment names, and starts its server.

import { createClient } from "@libsql/client";
import { createApp } from "./app";

const url = process.env.DATABASE_URL;
if (!url) throw new Error("DATABASE_URL is not set");

createApp(createClient({ url, authToken: process.env.DATABASE_TOKEN })).listen(process.env.PORT ?? 3000);
