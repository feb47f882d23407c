// The routes.

import type { Client } from "@libsql/client";
import express, { type Express } from "express";
import { addNote, listNotes, parseText, TEXT_LENGTH_MAX, TEXT_RULE } from "./notes";

export function createApp(db: Client): Express {
  const app = express();
  app.set("view engine", "ejs");
  app.locals.lengthMax = TEXT_LENGTH_MAX;

  app.get("/", async (_, response) => response.render("index", { notes: await listNotes(db), error: null }));

  app.post("/notes", express.urlencoded(), async (request, response) => {
    const text = parseText(request.body?.text);
    if (!text) return response.status(400).render("index", { notes: await listNotes(db), error: TEXT_RULE });

    await addNote(db, text);
    response.redirect(303, "/");
  });

  app.get("/api/notes", async (_, response) => response.json(await listNotes(db)));

  app.post("/api/notes", express.json(), async (request, response) => {
    const text = parseText(request.body?.text);
    if (!text) return response.status(400).json({ error: TEXT_RULE });

    response.status(201).json(await addNote(db, text));
  });

  app.get("/health", (_, response) => response.send("ok"));
  app.use(express.static("public"));

  return app;
}
