// The class Intl.Collator.

import { type Collation, collationOf, compare } from "../../runtime/collation.ts";
import { firstLocale } from "../../runtime/locale-methods.ts";
import { callable, INIT, process } from "../core/index.ts";

class CollatorBase {
  declare compare: (a: unknown, b: unknown) => number;
  declare _options: Collation;

  [INIT](locales?: unknown, options?: Loose): void {
    this._options = collationOf(firstLocale(locales, process.env), options);
    this.compare = (a, b) => compare(a, b, this._options);
  }

  resolvedOptions(): object {
    return { ...this._options };
  }
}

export const Collator = callable(CollatorBase, "Collator");
