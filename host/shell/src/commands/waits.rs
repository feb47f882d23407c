//! `sleep`, and the commands with which scripts wait for a server. Each of those only opens a TCP connection.
use std::time::Duration;

use super::{Options, Utility};
use crate::run::{Place, Ran, Shell};

/// Projects have copies of these scripts, which need more of Bash than this shell has.
pub(super) const SCRIPTS: [&str; 4] = ["wait-for-it", "wait-for-it.sh", "wait-for", "wait-for.sh"];
const SCRIPT_SECONDS_DEFAULT: u32 = 15;
const POSTGRES_OPTIONS: &str =
    "h= host= p= port= U= user= username= d= dbname= t= timeout= q quiet w c= command=";

pub(super) fn find(name: &str) -> Option<Utility> {
    Some(match name {
        "sleep" => sleep,
        "nc" | "ncat" | "netcat" => netcat,
        "pg_isready" => |shell, args, _| postgres(shell, &Options::parse(args, POSTGRES_OPTIONS)?),
        "psql" => psql,
        "mysqladmin" | "mariadb-admin" => |shell, args, _| {
            let args = Vec::from_iter(args.iter().filter(|arg| !arg.starts_with("-p")).cloned());
            let known = "h= host= P= port= u= user= password= s silent";
            ping(shell, &Options::parse(&args, known)?, "P port", "3306")
        },
        "redis-cli" | "valkey-cli" => |shell, args, _| {
            let code = ping(shell, &Options::parse(args, "h= p= a= n=")?, "p", "6379")?;
            Some(if matches!(code, Ok(0)) {
                shell.print("PONG\n")
            } else {
                code
            })
        },
        _ if SCRIPTS.contains(&name) => wait_for,
        _ => return None,
    })
}

fn sleep(shell: &mut Shell<'_>, args: &[String], place: Place) -> Option<Ran> {
    let [text] = args else {
        return None;
    };
    let units = [('s', 1.0), ('m', 60.0), ('h', 3600.0), ('d', 86_400.0)];
    let with_unit = units
        .iter()
        .find_map(|(unit, factor)| Some((text.strip_suffix(*unit)?, *factor)));
    let (number, factor) = with_unit.unwrap_or((text, 1.0));
    let seconds = number.parse::<f64>().ok()? * factor;
    let duration = Duration::try_from_secs_f64(seconds.min(1e9)).ok()?;

    if place == Place::Background {
        // The numbers of programs count up from 1.
        let lowest = shell.sleeps.keys().next();
        let number = lowest.map_or(u32::MAX, |it| it.saturating_sub(1));
        shell.sleeps.insert(number, shell.system.now() + duration);
        shell.jobs.push(number);
        return Some(Ok(0));
    }
    if place == Place::Last {
        shell.system.enter_last_loop();
    }
    shell.system.sleep(duration);
    Some(Ok(0))
}

fn check(shell: &mut Shell<'_>, host: &str, port: &str) -> Option<Ran> {
    let connects = port
        .parse()
        .is_ok_and(|port| shell.system.connects(host, port));
    Some(Ok(u8::from(!connects)))
}

fn netcat(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let options = Options::parse(args, "z v n 4 w= i=").filter(|options| options.has("z"))?;
    match options.operands[..] {
        [host, port] => check(shell, host, port),
        _ => Some(Ok(shell.complain("nc: the host or the port is missing"))),
    }
}

fn psql(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let options = Options::parse(args, POSTGRES_OPTIONS)?;
    let query = options.value("c command")?.to_lowercase();
    matches!(query.trim_end_matches(';'), r"\q" | r"\l" | "select 1").then_some(())?;
    postgres(shell, &options)
}

fn postgres(shell: &mut Shell<'_>, options: &Options<'_>) -> Option<Ran> {
    let database = options
        .value("d dbname")
        .or(options.operands.first().copied());
    let authority = database.and_then(|url| url.split_once("://")?.1.split(['/', '?']).next());
    let address = authority.and_then(|authority| authority.rsplit('@').next());
    let (host, port) = address
        .map(|it| it.rsplit_once(':').unwrap_or((it, "5432")))
        .unzip();

    let host = host
        .or(options.value("h host"))
        .or(shell.variable("PGHOST"));
    let port = port
        .or(options.value("p port"))
        .or(shell.variable("PGPORT"));
    let (host, port) = (
        host.unwrap_or("localhost").to_owned(),
        port.unwrap_or("5432").to_owned(),
    );
    check(shell, &host, &port)
}

fn ping(shell: &mut Shell<'_>, options: &Options<'_>, port: &str, default: &str) -> Option<Ran> {
    matches!(options.operands[..], ["ping" | "PING"]).then_some(())?;
    let host = options.value("h host").unwrap_or("localhost");
    check(shell, host, options.value(port).unwrap_or(default))
}

fn wait_for(shell: &mut Shell<'_>, args: &[String], place: Place) -> Option<Ran> {
    let end = args
        .iter()
        .position(|arg| arg == "--")
        .unwrap_or(args.len());
    let options = Options::parse(
        &args[..end],
        "h= host= p= port= t= timeout= s strict q quiet",
    )?;
    let (host, port) = match options.operands[..] {
        [address] => address.rsplit_once(':')?,
        _ => options.value("h host").zip(options.value("p port"))?,
    };
    let timeout = options
        .value("t timeout")
        .map_or(Ok(SCRIPT_SECONDS_DEFAULT), str::parse);
    let (port, timeout) = (port.parse().ok()?, timeout.ok()?);

    let (start, mut code) = (shell.system.now(), 0);
    while code == 0 && !shell.system.connects(host, port) {
        shell.system.sleep(Duration::from_secs(1));
        if timeout > 0 && shell.system.now().saturating_sub(start).as_secs() >= timeout.into() {
            code = shell.complain(format_args!(
                "{host}:{port} is not available after {timeout} s"
            ));
        }
    }

    match args.get(end + 1..) {
        Some(command) if code == 0 || !options.has("s strict") => {
            Some(shell.execute(command, place))
        }
        _ => Some(Ok(code)),
    }
}
