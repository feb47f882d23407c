//! Writing applications: their builds, their languages and the interfaces of a task.
mod applications;
mod build_tools;
mod core_modules;
mod imports;
mod keyvalue;
mod nginx;
mod programs;
mod sqlite;
