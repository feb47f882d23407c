// Lets an application of Hono answer with a file if all its middleware has passed the request on.
//
// The status of an answer cannot decide that, because a login can answer with 404 too.

type Handler = () => unknown;
/** The handlers of a request, each with its route and its parameters. Some routers add a list of values. */
type Match = [handlers: unknown[], ...values: unknown[]];

export interface HonoApplication {
  router: { match(method: string, path: string): Match };
}

export function asHono(exported: object): HonoApplication | undefined {
  const { router, routes } = exported as Partial<HonoApplication> & { routes?: unknown };
  return typeof router?.match === "function" && Array.isArray(routes) ? (exported as HonoApplication) : undefined;
}

/** Runs `ask`, whose request gets one more handler. A lasting route for `*` would slow down all other requests. */
export function withLastRoute<T>(application: HonoApplication, handler: Handler, ask: () => T): T {
  const { router } = application;
  application.router = {
    match(method: string, path: string): Match {
      // A handler can send further requests to its own application.
      application.router = router;
      const [handlers, ...values] = router.match(method, path);
      return [[...handlers, [[handler, { basePath: "/", path: "/*", method, handler }], {}]], ...values];
    },
  };

  try {
    return ask();
  } finally {
    application.router = router;
  }
}
