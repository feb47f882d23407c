import { fail, redirect } from "@sveltejs/kit";
import { database } from "$lib/server/database";
import { addNote, listNotes, parseText, TEXT_LENGTH_MAX, TEXT_RULE } from "$lib/server/notes";
import type { Actions, PageServerLoad } from "./$types";

export const load: PageServerLoad = async () => ({ notes: await listNotes(database()), lengthMax: TEXT_LENGTH_MAX });

export const actions: Actions = {
  async default({ request }) {
    const text = parseText((await request.formData()).get("text"));
    if (!text) return fail(400, { error: TEXT_RULE });

    await addNote(database(), text);
    redirect(303, "/");
  },
};
