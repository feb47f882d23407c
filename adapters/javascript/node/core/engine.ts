// The functions of the engine.

export const engine: Engine = __engine;
