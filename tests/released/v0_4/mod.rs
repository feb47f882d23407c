//! Programs for version 0.4.0, commit fe804916.
mod client;
mod paths;
mod shapes;
