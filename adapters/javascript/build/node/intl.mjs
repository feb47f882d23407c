// Adds the classes of Intl to an image, from FormatJS, with the data of the locales that the project names.

import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { basename, dirname, join } from "node:path";
import * as esbuild from "esbuild";
import { INTL_CLASSES } from "../../node/manifest.mjs";
import { ADAPTER } from "../builtins.mjs";
import { Failure } from "../failure.mjs";
import { isFile, isFolder } from "../project.mjs";

export const USES_INTL = /\bIntl\.(?!Collator)|\.toLocale(Date|Time)?String\b/;

const INSTALL_TIMEOUT_MS = 30 * 60_000;
const USUAL_LOCALES = ["en", "en-GB"];
/** A string that can be a locale. Without a region, it counts only near a word that makes that likely. */
const LOCALE =
  /["'`]([a-z]{2,3}(?:-[A-Z][a-z]{3})?-[A-Z]{2})["'`]|(?:Intl\.\w+|ocales?\w*|lang\w*)\W{1,6}["'`]([a-z]{2})["'`]/g;

/**
 * Returns the generated files by their names.
 *
 * @param {string} shared A folder for all projects.
 * @param {string[]} texts The code of the project.
 * @param {unknown[]} listed The locales that the user has asked for.
 */
export async function intlFiles(shared, texts, listed) {
  const packages = join(ensureInstalled(join(shared, `intl-${basename(ADAPTER)}`)), "node_modules/@formatjs");
  const known = fs
    .readdirSync(join(packages, "intl-datetimeformat/locale-data"))
    .flatMap((name) => /^(.*)\.js$/.exec(name)?.[1] ?? []);
  const unknown = listed.find((tag) => !known.includes(`${tag}`.split("-")[0]));
  if (unknown !== undefined) throw new Failure(`"minicloud.locales" in package.json has an unknown locale: ${unknown}`);

  const named = texts.flatMap((text) => Array.from(text.matchAll(LOCALE), (match) => match[1] ?? match[2]));
  // Some languages have their data under the name of a script, as in `zh-Hant` for `zh-TW`.
  const withScript = (/** @type {unknown} */ tag) =>
    /^(zh|sr)(-[A-Z]{2})?$/.test(`${tag}`) ? [tag, new Intl.Locale(`${tag}`).maximize()] : [tag];
  const wanted = [...USUAL_LOCALES, ...listed, ...named].flatMap(withScript);
  const locales = known.filter((locale) => wanted.some((tag) => `${tag}-`.startsWith(`${locale}-`)));

  /** @type {Record<string, string>} */
  const files = { "intl/locales.json": JSON.stringify(known) };
  for (const name of INTL_CLASSES) {
    const folder = join(packages, `intl-${name.toLowerCase()}`);
    files[`intl/${name}.js`] = await bundled(join(folder, "polyfill-force.js"));
    for (const locale of locales) {
      const data = join(folder, "locale-data", `${locale}.js`);
      if (isFile(data)) files[`intl/${name}/${locale}.js`] = fs.readFileSync(data, "utf8");
    }
  }
  files["intl/zones.js"] = fs.readFileSync(join(packages, "intl-datetimeformat/add-all-tz.js"), "utf8");
  return files;
}

/** @param {string} entry */
async function bundled(entry) {
  const options = { entryPoints: [entry], bundle: true, write: false, minifyWhitespace: true, minifySyntax: true };
  const { outputFiles } = await esbuild.build({ ...options, write: false, format: "iife", logLevel: "silent" });
  return outputFiles[0].text;
}

/**
 * The folder gets its name only when it is complete.
 *
 * @param {string} folder
 */
function ensureInstalled(folder) {
  if (isFolder(folder)) return folder;

  console.error("Installing the locales for Intl, once");
  fs.mkdirSync(dirname(folder), { recursive: true });
  const staging = fs.mkdtempSync(`${folder}-`);
  try {
    fs.cpSync(join(ADAPTER, "intl"), staging, { recursive: true });
    const args = ["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=warn"];
    const { status, stderr } = spawnSync("npm", args, { cwd: staging, timeout: INSTALL_TIMEOUT_MS, encoding: "utf8" });
    // npm only warns of a file that it cannot write.
    if (status !== 0 || stderr.includes("TAR_ENTRY_ERROR")) {
      throw new Failure(
        `cannot install the locales for Intl, which need 300 MB in ${dirname(folder)}: ${stderr?.split("\n")[0]}`,
      );
    }
    if (!isFolder(folder)) fs.renameSync(staging, folder);
  } finally {
    fs.rmSync(staging, { recursive: true, force: true });
  }
  return folder;
}
