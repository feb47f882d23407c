/**
 * All limits and intervals of the page, with their units.
 */

/** Time from the start of one poll to the start of the next. */
export const POLL_INTERVAL_MS = 1000;

/** A poll fails if the server does not respond within this time. */
export const POLL_TIMEOUT_MS = 4000;

/** Number of samples in the chart. Older samples are dropped. */
export const SAMPLES_MAX = 250;

/** Time between two samples in the chart if the server's clock did not advance. */
export const CLOCK_STEP_S = 1;

/** Length of the chart's x axis: the time that all samples cover if every poll is on time. */
export const WINDOW_S = ((SAMPLES_MAX - 1) * POLL_INTERVAL_MS) / 1000;

/** Averaging time of the headline, and of the line in the chart: smooth, but quick to follow changes. */
export const LINE_AVERAGE_S = 10;

/** Averaging time of the average speed below the chart: slow, but accurate to a few percent. */
export const TOTAL_AVERAGE_S = 60;

/** Minimum time between two announcements of the speed to screen readers. */
export const ANNOUNCE_INTERVAL_MS = 60_000;

/** The speed is announced only if it has changed by more than this share since the last time. */
export const ANNOUNCE_CHANGE_RATIO = 0.1;

/** Minimum time between two updates of the chart's text alternative. */
export const DESCRIBE_INTERVAL_MS = 10_000;
