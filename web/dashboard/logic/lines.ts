/**
 * Splits, cleans and searches text that comes from the cluster.
 */

import { LOG_LINE_CHARACTERS_MAX } from "../limits";

/** The advice of errors that forms can cause, and what it means in a form. */
const FORM_ADVICE = [
  ["read it again and retry", "close this dialog, and open it again"],
  ["add --stack NAME", "enter one under Stacks"],
  ["add --expires TIME or --expires never", "enter a time or 'never' under Expires after"],
  ["add --force to restart its task", "choose to restart its task"],
  ["add --force to delete that one instead, or choose another name with --name", "replace it, or enter another name"],
] as const;

/** Returns the complete lines that are not empty, and the start of the next one. */
export function splitLines(text: string): { lines: string[]; rest: string } {
  const lines = text.split("\n");
  const rest = lines.pop() ?? "";
  return { lines: lines.filter((line) => line !== ""), rest };
}

/** Removes the colours of terminals, and escapes the characters that could hide or reorder text. */
export function printable(text: string): string {
  const shortened = text.length > LOG_LINE_CHARACTERS_MAX ? `${text.slice(0, LOG_LINE_CHARACTERS_MAX)}…` : text;
  return withoutColours(shortened).replace(
    /(?![\t\n])[\p{Cc}\p{Bidi_Control}]/gu,
    (character) => `\\u{${character.charCodeAt(0).toString(16)}}`,
  );
}

export function withoutColours(text: string): string {
  return text.replace(/\p{Cc}\[[\d;]*m/gu, (sequence) => (sequence.startsWith("\u001b") ? "" : sequence));
}

export function contains(text: string, search: string): boolean {
  return text.toLowerCase().includes(search.trim().toLowerCase());
}

/** Splits a text at the matches of a search. The parts with an odd index are the matches. */
export function splitMatches(text: string, search: string): string[] {
  const literal = search.trim().replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  return literal === "" ? [text] : text.split(new RegExp(`(${literal})`, "i"));
}

/** Splits a sentence at options and quoted commands, such as `'minicloud why web'`. These parts have an odd index. */
export function splitCommands(sentence: string): string[] {
  const parts = sentence.split(/('(?:minicloud |--)[^']*'|(?<=\s)--[a-z][a-z-]*)/);
  return parts.map((part, index) => (index % 2 === 1 ? part.replace(/^'|'$/g, "") : part));
}

/** Rewrites the parts of an error that are meant for the author of a client, such as a position in the JSON. */
export function plainError(text: string): string {
  const plain = text.replace(/^invalid request body: (.*?)(?: at line \d+ column \d+)?; see \/openapi\.json$/s, "$1");
  return FORM_ADVICE.reduce((error, [advice, inForm]) => error.replace(advice, inForm), plain);
}

/** Turns an error of the API into a sentence. */
export function sentence(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1) + (/[.!?]$/.test(text) ? "" : ".");
}
