/**
 * The dashboard: starts the session, and shows the login page or the cluster.
 */

import { render } from "preact";
import "./styles/index.css";
import { session, watchLogins } from "./api/session";
import { watchBrowser } from "./hooks/browser";
import { useStore } from "./hooks/store";
import { Shell } from "./shell";
import { Login } from "./views/login";

function App() {
  const current = useStore(session);
  return current.kind === "active" ? <Shell key={current.token} /> : <Login session={current} />;
}

// The code of a login must leave the address before anything else reads it.
watchLogins();
watchBrowser();
render(<App />, document.body);
