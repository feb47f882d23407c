//! The first steps: the book, the demo, DockerCoins and the installation.
mod book;
mod demo;
pub(crate) mod dockercoins;
pub(crate) mod dockercoins_speed;
pub(crate) mod installation;
mod platforms;
mod tutorial;
