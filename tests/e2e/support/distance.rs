//! Puts a distance between network namespaces. The benchmark uses this file too.
//!
//! Each pair of machines gets a cable of its own, in which `wirefilter` delays and drops packets. That needs no
//! module of the kernel. Packets from other addresses still take the short way.
use std::io::{self, BufRead, BufReader};
use std::process::{Child, Command, Stdio};

/// The program that this needs, from the Debian package `vde-wirefilter`.
pub(crate) const WIREFILTER: &str = "wirefilter";

/// What happens to a packet, in each direction. Packets keep their order.
#[derive(Clone, Copy, Default)]
pub(crate) struct Distance {
    pub delay_ms: u32,
    /// The delay varies by up to this much, up and down.
    pub jitter_ms: u32,
    pub loss_percent: u32,
}

/// The distance lasts until this is dropped.
pub(crate) struct Cables(Vec<Child>);

/// The last number of the address of a machine, and its namespace.
type Machine<'a> = (u8, &'a str);

impl Distance {
    /// The first machine has the address 10.77.0.1, the second 10.77.0.2, and so on.
    pub(crate) fn between(self, namespaces: &[&str]) -> io::Result<Cables> {
        let mut cables = Cables(Vec::new());
        let machines = Vec::from_iter((1..).zip(namespaces.iter().copied()));
        for (index, &left) in machines.iter().enumerate() {
            for &right in &machines[index + 1..] {
                cables.0.push(self.start_cable(left.1)?);
                ip(left.1, &format!("link set right netns {}", right.1))?;
                plug("left", left, right.0)?;
                plug("right", right, left.0)?;
            }
        }
        Ok(cables)
    }

    /// Creates the interfaces `left` and `right`. With `vde_plug` and pipes instead, a burst can cut a cable for seconds.
    fn start_cable(self, namespace: &str) -> io::Result<Child> {
        // The option separates its ends with a colon, so their URLs come from files.
        let folder = tempfile::tempdir()?;
        for end in ["left", "right"] {
            std::fs::write(folder.path().join(end), format!("tap://{end}\n"))?;
        }

        // A busy machine must not make the cable slower.
        let (delay, jitter, loss) = (self.delay_ms, self.jitter_ms, self.loss_percent);
        let ends = folder.path().display();
        let mut cable = Command::new("ip")
            .args(["netns", "exec", namespace, "nice", "-n", "-15", WIREFILTER])
            .args(["-v", &format!("{ends}/left:{ends}/right")])
            .args(["-d", &format!("{delay}+{jitter}"), "-l", &loss.to_string()])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()?;

        let mut line = String::new();
        let errors = cable.stderr.as_mut().ok_or(io::ErrorKind::BrokenPipe)?;
        BufReader::new(errors).read_line(&mut line)?;
        if !line.contains("starting") {
            drop(Cables(vec![cable]));
            return Err(io::Error::other(line));
        }
        Ok(cable)
    }
}

impl Drop for Cables {
    fn drop(&mut self) {
        for cable in &mut self.0 {
            let _ = cable.kill();
            let _ = cable.wait();
        }
    }
}

/// Routes the packets for the other machine to this end of a cable.
fn plug(end: &str, (own, namespace): Machine, other: u8) -> io::Result<()> {
    let link_address = |from: u8, to: u8| format!("02:77:00:00:{from:02x}:{to:02x}");
    let (near, far) = (link_address(own, other), link_address(other, own));
    for line in [
        format!("link set {end} name to{other} address {near} up"),
        format!("route add 10.77.0.{other} dev to{other} src 10.77.0.{own}"),
        format!("neighbour add 10.77.0.{other} dev to{other} lladdr {far}"),
    ] {
        ip(namespace, &line)?;
    }
    Ok(())
}

pub(crate) fn ip(namespace: &str, line: &str) -> io::Result<()> {
    let mut ip = Command::new("ip");
    let output = ip.args(["-n", namespace]).args(line.split(' ')).output()?;
    if !output.status.success() {
        return Err(io::Error::other(format!("ip {line}: {output:?}")));
    }
    Ok(())
}
