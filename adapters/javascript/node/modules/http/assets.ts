// Lets the routes of a node repeat the assets of a framework, as they do with the files of a static site.

/** The builds of Astro, Next.js, Nuxt, SvelteKit and Vite write only files with a hash in their name to these folders. */
const ASSET = /^\/(_astro|_next\/static|_nuxt|_app\/immutable|assets)\//;

/** Returns a line for the head of a response with status 200. A route checks the rest, such as its size and cookies. */
export function constantLine(request: Loose, cacheControl: unknown): string {
  const isForAll = /^(?=.*\bpublic\b)(?=.*\bimmutable\b)/.test(`${cacheControl}`);
  const isAsset = isForAll && request?.method === "GET" && ASSET.test(request.originalUrl ?? request.url);
  // The application may have checked who asks.
  const isAnonymous = isAsset && !request.headers.authorization && !request.headers.cookie;
  return isAnonymous ? "Minicloud-Constant: true\r\n" : "";
}
