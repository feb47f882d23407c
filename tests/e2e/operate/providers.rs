//! Servers as providers rent them: with NAT, a private network, a firewall, small disks and a strict `sudo`.
mod disks;
mod moves;
mod networks;
mod patches;
mod ssh;
