//! End-to-end tests: the real binary in real processes that exchange real packets. They check that
//! the parts work together. The logic of each part has tests of its own.
#![expect(clippy::unwrap_used, reason = "a test fails when it cannot continue")]

mod accidents;
mod addresses;
mod applications;
mod automation;
mod backups;
mod book;
#[path = "../web/browser.rs"]
mod browser;
mod buckets;
mod build_tools;
mod certificates;
mod clients;
mod clocks;
mod clones;
mod closed_output;
mod cluster;
mod commands;
mod completion;
mod compose;
mod copies;
mod corrupt_registry;
mod damage;
mod demo;
mod dockercoins;
mod doctor;
mod egress;
mod faults;
mod full_disk;
mod hostile;
mod images;
mod imports;
mod installation;
mod instances;
mod isolation;
mod jobs;
mod kept_connections;
mod keys;
mod keyvalue;
mod logins;
mod lost_quorum;
mod membership;
mod memory;
mod modules;
mod monitoring;
mod namespaces;
#[path = "../nemesis/mod.rs"]
mod nemesis;
mod nginx;
mod node_process;
mod other_registries;
mod overlapping_stacks;
mod overload;
#[path = "../web/page.rs"]
mod page;
mod platforms;
mod previews;
mod programs;
mod providers;
mod rates;
mod redis_library;
mod registry;
mod remote;
mod removed_nodes;
mod routes;
mod run;
mod saved;
mod secrets;
#[path = "../web/shop.rs"]
mod shop;
#[cfg(target_os = "linux")]
mod slow_compiler;
mod small_machines;
mod sqlite;
mod stuck_requests;
mod support;
mod templates;
mod temporary;
mod terminal;
mod text_files;
mod tutorial;
mod udp;
mod undelete;
mod updates;
mod upgrade;
mod volume_data;
mod waiting;
mod watching;
