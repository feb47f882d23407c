// The notes in the database. Their table is in migrations/0001_notes.sql.

import type { Client, Row } from "@libsql/client";

export interface Note {
  id: number;
  text: string;
  created_at: string;
}

export const TEXT_LENGTH_MAX = 1000;
export const TEXT_RULE = `A note needs a text of 1 to ${TEXT_LENGTH_MAX} characters.`;

const NOTES_SHOWN = 50;

/** Returns the trimmed text, or null if it is not valid. */
export function parseText(value: unknown): string | null {
  const text = typeof value === "string" ? value.trim() : "";
  return text && text.length <= TEXT_LENGTH_MAX ? text : null;
}

export async function listNotes(db: Client): Promise<Note[]> {
  const { rows } = await db.execute("SELECT id, text, created_at FROM notes ORDER BY id DESC LIMIT ?", [NOTES_SHOWN]);
  return rows.map(toNote);
}

export async function addNote(db: Client, text: string): Promise<Note> {
  const { rows } = await db.execute("INSERT INTO notes (text) VALUES (?) RETURNING id, text, created_at", [text]);
  return toNote(rows[0]);
}

function toNote(row: Row): Note {
  return { id: Number(row.id), text: String(row.text), created_at: String(row.created_at) };
}
