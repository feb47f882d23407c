/**
 * Gives every view the previews of all stacks. The overview lists their services and volumes like any others.
 */

import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { Preview } from "../api/deployments";
import { isOfPreview } from "../logic/deployments";
import { stackNames } from "../logic/status";
import { useParam } from "./browser";
import { useCluster } from "./cluster";

export const PreviewsContext = createContext<readonly Preview[]>([]);

export function usePreviews(): readonly Preview[] {
  return useContext(PreviewsContext);
}

/** Returns the names of the stacks that are not previews. */
export function useStackNames(): string[] {
  const previews = new Set(usePreviews().map(({ stack }) => stack));
  return stackNames(useCluster()).filter((name) => !previews.has(name));
}

/** Leaves out the objects of previews, unless the address asks for them or has a search. */
export function useWithoutPreviews<T extends { name: string }>(objects: readonly T[]): readonly T[] {
  const previews = usePreviews();
  const asked = [useParam("previews"), useParam("search")];
  return asked.some(Boolean) ? objects : objects.filter(({ name }) => !isOfPreview(name, previews));
}
