export interface Removed {
  field: string;
}

enum Level {
  Low = 1,
}

throw new Error(`level ${Level.Low}`);
