/**
 * The state of forms.
 */

import { useRef, useState } from "preact/hooks";
import type { ServiceDetail } from "../api/details";
import type { ApiError } from "../api/request";
import type { Service } from "../api/types";
import { apiPath } from "../logic/address";
import type { Target } from "../logic/plans";
import { useRead } from "./poll";

export interface Bound<T> {
  value: T;
  onChange(value: T): void;
}

export type Bind<T> = <K extends keyof T>(field: K) => Bound<T[K]>;

/** Returns the values of a form, and a function that gives a field its properties. `initial` can arrive late. */
export function useEdit<T extends object>(initial: T): [T, Bind<T>] {
  const [edited, setEdited] = useState<Partial<T>>({});
  const edit = { ...initial, ...edited };
  const bind: Bind<T> = (field) => ({
    value: edit[field],
    onChange: (value) => setEdited((current) => ({ ...current, [field]: value })),
  });
  return [edit, bind];
}

export interface Shown {
  /** `null` until the manager has answered. */
  detail: ServiceDetail | null;
  /** Names the version of `detail`. */
  target: Target;
  error: ApiError | null;
}

/** A dialog keeps the first response, and its request is refused if somebody else changes the service meanwhile. */
export function useShown({ id, name }: Service): Shown {
  const { data, error } = useRead<ServiceDetail>(apiPath("services", id));
  const first = useRef<ServiceDetail | null>(null);
  const detail = (first.current ??= data);
  return { detail, target: { id, name, ...(detail && { version: detail.version }) }, error };
}
