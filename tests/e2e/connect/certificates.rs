//! The certificates of routes. `pebble` is the ACME server, and `curl` and `openssl` are the clients.
mod acme;
mod acme_faults;
mod keys;
mod local;
mod own;
mod pebble;
mod renewal_info;
mod site;
