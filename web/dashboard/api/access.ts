/**
 * Users, single sign-on and the audit log. See `user.rs` and `sso.rs` in `host/client/src/types/`.
 */

import type { Role } from "./types";

/** Only a deployer has stacks, hosts and ports. */
export interface Grants {
  role: Role;
  stacks: string[];
  hosts: string[];
  ports: string[];
}

export interface User {
  name: string;
  grants: Grants;
  expires_at_ms: number | null;
  logins: number;
  has_token: boolean;
  founded_stacks: string[];
}

export interface ChangedUser {
  user: User;
  token: string | null;
  address: string;
}

export interface Sso {
  issuer: string | null;
  client_id: string | null;
  redirect_url: string | null;
  rules: SsoRule[];
  people: SignedIn[];
}

export interface SsoRule {
  who: string;
  grants: Grants | null;
  routes: string[];
  previews: string[];
}

export interface SignedIn {
  name: string;
  groups: string[];
  hosts: string[];
  expires_at_ms: number;
}

export interface AuditEntry {
  index: number;
  at_ms: number;
  user: string;
  from: string;
  action: string;
  object: string;
  outcome: "allowed" | "refused";
  detail: string;
}
