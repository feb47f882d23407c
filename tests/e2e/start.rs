//! The first steps: the book, the demo, DockerCoins and the installation.
mod book;
mod demo;
pub mod dockercoins;
pub mod dockercoins_speed;
pub mod installation;
mod platforms;
mod tutorial;
