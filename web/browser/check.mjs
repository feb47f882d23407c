/**
 * Tests the dashboard in Chromium, against an empty cluster of the three managers node1 to node3.
 *
 *     node web/browser/check.mjs PROGRAM DATA_DIR_1 DATA_DIR_2 DATA_DIR_3
 */

import * as actions from "./actions.mjs";
import * as access from "./access.mjs";
import { Browser } from "./browser.mjs";
import { Cluster } from "./cluster.mjs";
import * as logs from "./logs.mjs";
import { runSteps } from "./steps.mjs";
import * as strain from "./strain.mjs";
import * as views from "./views.mjs";

const STEPS = [
  access.loginWorksOnce,
  views.emptyClusterSaysWhatToDo,
  views.mapShowsCallsAndBottleneck,
  logs.markupStaysText,
  logs.logFollowsAndIsSearched,
  logs.hiddenTabResumesWithoutDuplicates,
  views.everyViewIsAccessible,
  views.filtersSurviveReload,
  actions.scaleByKeyboard,
  actions.updateAndRollBack,
  actions.drainAndActivate,
  actions.blockedDrainIsReported,
  access.rolesLimitActions,
  access.removedUserIsToldOnce,
  strain.lostNodeLeavesGaps,
  strain.tenThousandTasksArePaged,
  strain.lostClusterIsReported,
  access.logoutEndsSession,
];

const [program, ...dataDirs] = process.argv.slice(2);
if (dataDirs.length !== 3) {
  console.error("usage: node check.mjs PROGRAM DATA_DIR_1 DATA_DIR_2 DATA_DIR_3");
  process.exit(2);
}

const cluster = new Cluster(program, dataDirs);
const browser = await Browser.launch();
const page = await browser.newPage();
try {
  await runSteps(STEPS, { cluster, browser, page });
} finally {
  cluster.close();
  await browser.close();
}
