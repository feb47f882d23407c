/**
 * The state of forms.
 */

import { useRef, useState } from "preact/hooks";
import type { ServiceDetail, ServiceSpec } from "../api/details";
import type { ApiError } from "../api/request";
import { apiPath } from "../logic/address";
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

/** A form is compared with the first response, so that it does not undo what somebody else changes meanwhile. */
export function useFirstSpec(service: string): { spec: ServiceSpec | null; error: ApiError | null } {
  const { data, error } = useRead<ServiceDetail>(apiPath("services", service));
  const first = useRef<ServiceSpec | null>(null);
  return { spec: (first.current ??= data?.spec ?? null), error };
}
