/**
 * The state of the browser: the address, whether the tab is visible, and the width of an element.
 */

import type { RefObject } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { parseAddress, withParams, type Address, type Params } from "../logic/address";
import { createStore, useStore } from "./store";

const address = createStore(parseAddress(location.hash));
const visible = createStore(!document.hidden);

export function watchBrowser(): void {
  const readAddress = () => address.set(parseAddress(location.hash));
  readAddress();
  addEventListener("hashchange", readAddress);
  document.addEventListener("visibilitychange", () => visible.set(!document.hidden));
}

export function useAddress(): Address {
  return useStore(address);
}

/** Returns a parameter of the address, or an empty string. */
export function useParam(name: string): string {
  return useAddress().params[name] ?? "";
}

/** Changes parameters without a new entry in the history. An empty value removes its parameter. */
export function setParams(params: Params): void {
  history.replaceState(null, "", withParams(address.get(), params));
  address.set(parseAddress(location.hash));
}

export function useVisible(): boolean {
  return useStore(visible);
}

export function useWidth(element: RefObject<HTMLElement | null>): number {
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const target = element.current;
    if (target === null) return undefined;

    const observer = new ResizeObserver(() => setWidth(target.clientWidth));
    observer.observe(target);
    setWidth(target.clientWidth);
    return () => observer.disconnect();
  }, [element]);
  return width;
}
