globalThis.isFirst = true;
