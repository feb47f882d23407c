/**
 * All limits and intervals of the dashboard, with their units.
 */

/** The pause between a response and the next request for the same data. */
export const POLL_INTERVAL_MS = 2000;
/** The same for data that changes slowly, or that is costly for a manager. */
export const SLOW_POLL_INTERVAL_MS = 10_000;
/** The cluster counts as lost if a request for data takes longer. */
export const READ_TIMEOUT_MS = 8000;
export const ACTION_TIMEOUT_MS = 60_000;
/** A snapshot or a restore answers when it has copied the data. */
export const COPY_TIMEOUT_MS = 3_600_000;
export const RECONNECT_DELAY_MS = 2000;
/** The lines of a stream are shown in batches, so that a busy service cannot block the page. */
export const STREAM_BATCH_MS = 250;
/** A resumed stream starts this much before its newest line, because the clocks of nodes differ. */
export const STREAM_OVERLAP_MS = 5000;
export const SEARCH_DELAY_MS = 200;
export const NOTICE_DURATION_MS = 8000;

export const PAGE_ROWS = 50;
export const LOG_LINES_MAX = 2000;
/** The lines of the past that each task contributes when a log is opened. */
export const LOG_TAIL_LINES_MAX = 200;
export const LOG_LINE_CHARACTERS_MAX = 4000;
/** The browser holds a whole download before it saves it. */
export const DOWNLOAD_BYTES_MAX = 1024 ** 3;
/** The time that the browser gets to start saving a download. */
export const DOWNLOAD_LINK_LIFE_MS = 60_000;
/** In base64 and with its labels, a secret must fit into the 64 KiB of a request of a session. */
export const SECRET_BYTES_MAX = 40 * 1024;
export const EVENTS_MAX = 1000;
/** More problems are behind a button. */
export const PROBLEMS_SHOWN = 3;
export const FORECAST_ITEMS_MAX = 8;

export const MAP_BOXES_MAX = 24;
export const MAP_CALLS_MAX = 40;
export const MAP_IDLE_SERVICES_MAX = 8;
/** A narrower map runs from top to bottom. */
export const MAP_NARROW_PX = 720;
/** A map that does not fit at this scale scrolls. */
export const MAP_SCALE_MIN = 0.75;
