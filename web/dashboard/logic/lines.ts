/**
 * Splits, cleans and searches text that comes from the cluster.
 */

import { LOG_LINE_CHARACTERS_MAX } from "../limits";

/** Returns the complete lines that are not empty, and the start of the next one. */
export function splitLines(text: string): { lines: string[]; rest: string } {
  const lines = text.split("\n");
  const rest = lines.pop() ?? "";
  return { lines: lines.filter((line) => line !== ""), rest };
}

/** Removes the colours of terminals, and escapes the characters that could hide or reorder text. */
export function printable(text: string): string {
  const shortened = text.length > LOG_LINE_CHARACTERS_MAX ? `${text.slice(0, LOG_LINE_CHARACTERS_MAX)}…` : text;
  return shortened
    .replace(/\p{Cc}\[[\d;]*m/gu, (sequence) => (sequence.startsWith("\u001b") ? "" : sequence))
    .replace(/(?![\t\n])[\p{Cc}\p{Bidi_Control}]/gu, (character) => `\\u{${character.charCodeAt(0).toString(16)}}`);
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

/** Turns an error of the API into a sentence. */
export function sentence(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1) + (/[.!?]$/.test(text) ? "" : ".");
}
