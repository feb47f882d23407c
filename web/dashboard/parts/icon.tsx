/**
 * The icons. Each one accompanies a text, so screen readers skip it.
 */

const CIRCLE = "M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18z";

const PATHS = {
  ok: `${CIRCLE}M8 12.5l2.7 2.7L16 9.5`,
  warning: "M12 3.5 2.5 20h19zM12 10v4.5M12 17.2v.1",
  problem: "M8.3 3h7.4L21 8.3v7.4L15.7 21H8.3L3 15.7V8.3zM12 7.5V13M12 16.4v.1",
  service: "M12 2.8 20 7.2v9.6l-8 4.4-8-4.4V7.2zM4.3 7.4 12 11.8l7.7-4.4M12 11.8V21",
  hourglass: "M6 3h12M6 21h12M7.5 3v3.5L12 12l4.5-5.5V3M7.5 21v-3.5L12 12l4.5 5.5V21",
  globe: `${CIRCLE}M3 12h18M12 3c-5 5-5 13 0 18M12 3c5 5 5 13 0 18`,
};

export function Icon({ name }: { name: keyof typeof PATHS }) {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
