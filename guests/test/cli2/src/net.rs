//! The network commands. They use `std::net` and serve one connection at a time.

use crate::Outcome;
use std::io::{ErrorKind, Read, Write};
use std::net::{Ipv4Addr, Shutdown, TcpListener, TcpStream, ToSocketAddrs, UdpSocket};

/// The client writes this many bytes and then reads them back, so that the buffers of neither side
/// have to hold more.
const CHUNK_BYTES: usize = 8 * 1024;

pub fn run(words: &[&str]) -> Outcome {
    match words {
        ["echo-server", port] => echo_server(Ipv4Addr::UNSPECIFIED, port.parse()?),
        ["echo-client", host, port, bytes] => echo_client(host, port.parse()?, bytes.parse()?),
        ["bind-loopback"] => echo_server(Ipv4Addr::LOCALHOST, 7000),
        ["bind-loopback", port] => echo_server(Ipv4Addr::LOCALHOST, port.parse()?),
        ["bind-twice", port] => bind_twice(port.parse()?),
        ["connect", host, port] => connect(host, port.parse()?),
        ["udp-server", port] => udp_server(port.parse()?),
        ["udp-client", host, port] => udp_client(host, port.parse()?),
        ["udp-closed"] => udp_closed(),
        ["half-closed"] => half_closed(),
        ["resolve", name] => resolve(name),
        _ => Err(format!("unknown arguments {words:?}").into()),
    }
}

/// Sends a datagram to a closed port.
fn udp_closed() -> Outcome {
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 7000))?;
    socket.connect((Ipv4Addr::LOCALHOST, 9))?;
    println!("from {}", socket.local_addr()?);

    socket.send(b"ping")?;
    let error = socket.recv(&mut [0; 4]).err().ok_or("got an answer")?;
    println!("{}", name(error.kind()));
    Ok(())
}

/// Writes to a peer that has closed its receiving half.
fn half_closed() -> Outcome {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let mut client = TcpStream::connect(listener.local_addr()?)?;
    let (accepted, _) = listener.accept()?;
    accepted.shutdown(Shutdown::Read)?;

    client.write_all(&vec![0; 1 << 20])?;
    println!("written");
    Ok(())
}

fn echo_server(address: Ipv4Addr, port: u16) -> Outcome {
    let listener = TcpListener::bind((address, port))?;
    println!("listening on {}", listener.local_addr()?);

    loop {
        let (stream, peer) = listener.accept()?;
        println!("accepted {peer}");
        match echo(stream) {
            Ok(bytes) => println!("echoed {bytes} bytes"),
            Err(error) => println!("connection broke: {}", name(error.kind())),
        }
    }
}

/// Sends back all data until the peer closes its direction, then closes the connection.
fn echo(mut stream: TcpStream) -> std::io::Result<usize> {
    let mut buffer = vec![0; CHUNK_BYTES];
    let mut total = 0;

    loop {
        let count = stream.read(&mut buffer)?;
        if count == 0 {
            stream.shutdown(Shutdown::Write)?;
            return Ok(total);
        }
        stream.write_all(&buffer[..count])?;
        total += count;
    }
}

/// Sends bytes and checks that the same bytes come back.
///
/// The last chunk is read back only after the client has closed its direction.
fn echo_client(host: &str, port: u16, bytes: usize) -> Outcome {
    let mut stream = TcpStream::connect((host, port))?;
    println!(
        "connected {} -> {}",
        stream.local_addr()?,
        stream.peer_addr()?
    );

    let data: Vec<u8> = (0..bytes).map(|at| (at % 251) as u8).collect();
    let (first, last) = data.split_at(bytes.saturating_sub(CHUNK_BYTES));

    let mut received = vec![0; CHUNK_BYTES];
    for chunk in first.chunks(CHUNK_BYTES) {
        stream.write_all(chunk)?;
        stream.read_exact(&mut received[..chunk.len()])?;
        if received[..chunk.len()] != *chunk {
            return Err("the echoed bytes differ".into());
        }
    }

    stream.write_all(last)?;
    stream.shutdown(Shutdown::Write)?;
    let mut rest = Vec::new();
    stream.read_to_end(&mut rest)?;
    if rest != last {
        return Err(format!(
            "after the half-close {} of {} bytes came back",
            rest.len(),
            last.len()
        )
        .into());
    }

    println!("echo ok {bytes}");
    Ok(())
}

fn bind_twice(port: u16) -> Outcome {
    let _first = TcpListener::bind((Ipv4Addr::UNSPECIFIED, port))?;
    match TcpListener::bind((Ipv4Addr::UNSPECIFIED, port)) {
        Ok(_) => Err("the second bind to the port succeeded".into()),
        Err(error) => {
            println!("second bind: {}", name(error.kind()));
            Ok(())
        }
    }
}

fn connect(host: &str, port: u16) -> Outcome {
    match TcpStream::connect((host, port)) {
        Ok(stream) => println!("connected to {}", stream.peer_addr()?),
        Err(error) => println!("connect: {}", name(error.kind())),
    }
    Ok(())
}

fn udp_server(port: u16) -> Outcome {
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, port))?;
    println!("udp on {}", socket.local_addr()?);
    let mut buffer = vec![0; 64 * 1024];

    loop {
        let (count, peer) = socket.recv_from(&mut buffer)?;
        println!("udp {count} bytes from {peer}");
        socket.send_to(&buffer[..count], peer)?;
    }
}

fn udp_client(host: &str, port: u16) -> Outcome {
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
    let server = (host, port).to_socket_addrs()?.next().ok_or("no address")?;
    socket.send_to(b"ping", server)?;

    let mut buffer = [0; 16];
    let (count, peer) = socket.recv_from(&mut buffer)?;
    println!(
        "udp {:?} from {peer}",
        String::from_utf8_lossy(&buffer[..count])
    );
    Ok(())
}

fn resolve(host: &str) -> Outcome {
    match (host, 0).to_socket_addrs() {
        Ok(addresses) => {
            for address in addresses {
                println!("{}", address.ip());
            }
        }
        Err(error) => return Err(format!("cannot resolve {host}: {error}").into()),
    }
    Ok(())
}

/// The name of an error in the output. The tests depend on these names.
fn name(kind: ErrorKind) -> &'static str {
    match kind {
        ErrorKind::ConnectionRefused => "refused",
        ErrorKind::ConnectionReset => "reset",
        ErrorKind::ConnectionAborted => "aborted",
        ErrorKind::AddrInUse => "address in use",
        ErrorKind::HostUnreachable | ErrorKind::NetworkUnreachable => "unreachable",
        ErrorKind::TimedOut => "timed out",
        ErrorKind::PermissionDenied => "denied",
        ErrorKind::UnexpectedEof => "end of stream",
        ErrorKind::BrokenPipe => "broken pipe",
        _ => "another error",
    }
}
