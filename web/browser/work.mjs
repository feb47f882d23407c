/**
 * Tests a week of work in Chromium, against an empty cluster of one node: a preview, the sign-in, and each view and
 * action of the dashboard that reads or changes data.
 *
 *     node web/browser/work.mjs PROGRAM DATA_DIR
 */

import { Browser } from "./browser.mjs";
import { Cluster } from "./cluster.mjs";
import { startProvider } from "./provider.mjs";
import { runSteps } from "./steps.mjs";
import * as complete from "./work/complete.mjs";
import * as once from "./work/once.mjs";
import * as people from "./work/people.mjs";
import * as previews from "./work/previews.mjs";
import * as services from "./work/services.mjs";
import { Shop } from "./work/shop.mjs";
import * as stacks from "./work/stacks.mjs";
import * as volumes from "./work/volumes.mjs";

const STEPS = [
  previews.branchGetsPreview,
  previews.previewNeedsSignIn,
  people.buttonSignsIn,
  previews.migrationChangesOnlyPreview,
  services.consoleWritesOnlyWhenSwitched,
  previews.previewIsChangedAndRemoved,
  services.settingsChange,
  services.secretsChange,
  stacks.historyComparesAndRollsBack,
  volumes.filesDownload,
  volumes.snapshotIsRestored,
  volumes.deletedVolumeReturns,
  services.jobRunsAndLogHasRange,
  people.usersChange,
  people.rulesGiveAndTakeAccess,
  people.auditNamesThePerson,
  once.doubleClickWritesOnce,
  once.longReturningCountsChanges,
  once.databaseDownloadHasAllCommits,
  once.changedJobGetsSnapshot,
  once.variableKeepsItsLines,
  once.changedServiceIsRefused,
  once.routesAreNotTakenOver,
  once.secretLeavesOnlyOnePath,
  once.changedSecretOutlivesDeploy,
  once.cancelNamesItsDeployment,
  once.restoreGoesOnVisibly,
  once.replacementSaysWhatIsLost,
  once.offlineLogoutSaysSo,
  complete.rollbackShowsItsPlan,
  complete.logSearchAndDownloadAgree,
  complete.changesSayWhatIsNotKept,
  complete.failedStackHasHistory,
  complete.snapshotsOutliveTheirVolume,
  services.downloadHasAllLines,
  volumes.backupOffersRestore,
  people.restrictionReplacesViews,
];

const [program, dataDir, ...rest] = process.argv.slice(2);
if (dataDir === undefined || rest.length > 0) {
  console.error("usage: node work.mjs PROGRAM DATA_DIR");
  process.exit(2);
}

const cluster = new Cluster(program, [dataDir]);
let provider, browser;
try {
  // The first link leads to the node itself, and the second to the host name of the dashboard.
  const directLink = await cluster.run("dashboard --no-open");
  await cluster.run("update --dashboard-host dashboard.localhost");
  const shop = new Shop(cluster);
  await shop.deploy();
  const { origin } = new URL(await cluster.run("dashboard --no-open"));
  provider = await startProvider(`${origin}/signin/callback`);

  const { ingress_address } = JSON.parse(await cluster.run("info --format json"));
  browser = await Browser.launch({ routesAddress: ingress_address, nodeUrl: directLink });
  const [page, direct] = [await browser.newPage(), await browser.newPage()];
  await runSteps(STEPS, { cluster, shop, provider, browser, origin, page, direct, directLink });
} finally {
  cluster.close();
  provider?.close();
  await browser?.close();
}
