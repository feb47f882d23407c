<script lang="ts">
  import type { PageProps } from "./$types";

  let { data, form }: PageProps = $props();
</script>

<h1>Notes</h1>
<form method="post">
  <input name="text" aria-label="Note" placeholder="Write a note" maxlength={data.lengthMax} required />
  <button>Add</button>
</form>
{#if form?.error}<p role="alert">{form.error}</p>{/if}
{#if data.notes.length === 0}<p>No notes yet.</p>{/if}
<ul>
  {#each data.notes as note (note.id)}
    <li>{note.text}<time>{note.created_at}</time></li>
  {/each}
</ul>
