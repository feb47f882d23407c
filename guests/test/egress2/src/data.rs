//! The data that the commands send, and how they report results. `test-egress3` uses this file too.

pub type Outcome<T = String> = Result<T, String>;

/// The length after which the data repeats. It is a prime, so that a lost block is noticed.
const PERIOD: u8 = 251;

pub fn pattern(bytes: usize) -> Vec<u8> {
    let period = Vec::from_iter(0..PERIOD);
    let mut data = period.repeat(bytes.div_ceil(period.len()));
    data.truncate(bytes);
    data
}

/// Returns the length of an intact pattern, or else the start of the data.
pub fn describe(data: &[u8]) -> String {
    if data == pattern(data.len()) {
        return format!("{} bytes", data.len());
    }
    String::from_utf8_lossy(&data[..data.len().min(200)]).into_owned()
}

/// Two requests of HTTP/1.1, which store a pattern and fetch it again.
pub fn store_and_fetch(host: &str, bytes: usize) -> Vec<u8> {
    let target = format!("/files/tls HTTP/1.1\r\nhost: {host}\r\n");
    let put = format!("PUT {target}content-length: {bytes}\r\n\r\n");
    let get = format!("GET {target}connection: close\r\n\r\n");
    [put.into_bytes(), pattern(bytes), get.into_bytes()].concat()
}

pub fn describe_last_body(responses: &[u8]) -> String {
    let end_of_head = responses.windows(4).rposition(|four| four == b"\r\n\r\n");
    describe(&responses[end_of_head.map_or(0, |at| at + 4)..])
}

/// Returns the scheme, the authority and the path.
pub fn split_url(url: &str) -> Outcome<(&str, &str, &str)> {
    let (scheme, rest) = url.split_once("://").ok_or("no scheme")?;
    let (authority, path) = rest.split_at(rest.find('/').ok_or("no path")?);
    Ok((scheme, authority, path))
}

pub fn number<T: std::str::FromStr>(word: &str) -> Outcome<T> {
    word.parse().map_err(|_| format!("not a number: {word}"))
}

/// Returns the name of an error code, such as `AccessDenied`.
pub fn code(error: impl std::fmt::Debug) -> String {
    format!("{error:?}").replace("ErrorCode::", "")
}
