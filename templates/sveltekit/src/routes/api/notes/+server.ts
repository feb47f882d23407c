import { json } from "@sveltejs/kit";
import { database } from "$lib/server/database";
import { addNote, listNotes, parseText, TEXT_RULE } from "$lib/server/notes";
import type { RequestHandler } from "./$types";

export const GET: RequestHandler = async () => json(await listNotes(database()));

export const POST: RequestHandler = async ({ request }) => {
  const body = await request.json().catch(() => null);
  const text = parseText(body?.text);
  if (!text) return json({ error: TEXT_RULE }, { status: 400 });

  return json(await addNote(database(), text), { status: 201 });
};
