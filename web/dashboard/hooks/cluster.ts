/**
 * Gives every view the latest overview of the cluster.
 */

import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { Overview } from "../api/types";

export const ClusterContext = createContext<Overview | null>(null);

export function useCluster(): Overview {
  const overview = useContext(ClusterContext);
  if (overview === null) throw new Error("views are rendered only after the first overview");
  return overview;
}
