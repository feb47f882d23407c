//! Parsers for the values of flags: sizes, durations, ports, mounts and so on. clap calls them.
//!
//! The error for an invalid value is one line with an example of a valid one.
mod amount;
mod availability;
mod file_use;
mod health;
mod key_value;
mod mount;
mod port;
mod since;
mod token;
mod weight;

use std::str::FromStr;

use ipnet::Ipv4Net;
pub(crate) use minicloud_core::units::{parse_duration_ms as duration_ms, parse_size as size};

pub(crate) use amount::{cpu, ratio};
pub(crate) use availability::availability;
pub(crate) use file_use::file_use;
pub(crate) use health::health_http;
pub(crate) use key_value::{EnvArg, KeyValue, env, env_file, key_value, resolve_env, scale};
pub(crate) use mount::{AnyMount, any_mount, split_mounts};
pub(crate) use port::{Ports, publish, target_port};
pub(crate) use since::{Since, since};
pub(crate) use token::token;
pub(crate) use weight::{Weight, weight};

/// Parses a boolean, in every spelling that the flags of Docker accept.
pub(crate) fn boolean(text: &str) -> Result<bool, String> {
    match text {
        "true" | "True" | "TRUE" | "t" | "T" | "1" => Ok(true),
        "false" | "False" | "FALSE" | "f" | "F" | "0" => Ok(false),
        _ => Err(format!("invalid value '{text}': use true or false")),
    }
}

/// Parses a non-negative integer.
pub(crate) fn number<T: FromStr>(text: &str) -> Result<T, String> {
    let has_only_digits = text.bytes().all(|c| c.is_ascii_digit());
    text.parse()
        .ok()
        .filter(|_| has_only_digits)
        .ok_or_else(|| format!("invalid number '{text}': use for example 3"))
}

/// Parses a port from 1 to 65535.
pub(crate) fn port_number(text: &str) -> Result<u16, String> {
    text.parse()
        .ok()
        .filter(|port| *port > 0)
        .ok_or_else(|| format!("invalid port '{text}': use for example 8080"))
}

/// Parses an IPv4 subnet.
pub(crate) fn subnet(text: &str) -> Result<Ipv4Net, String> {
    text.parse()
        .map_err(|_| format!("invalid subnet '{text}': use for example 10.9.0.0/16"))
}

/// Splits `text` into words as a shell does: quotes keep spaces together. `#` starts no comment.
pub(crate) fn words(text: &str) -> Result<Vec<String>, String> {
    minicloud_compose::split_words(text)
        .ok_or_else(|| format!("unclosed quote in '{text}': use for example \"--port 6380\""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn booleans_have_the_spellings_of_docker() {
        assert_eq!(boolean("true"), Ok(true));
        assert_eq!(boolean("0"), Ok(false));
        assert_eq!(
            boolean("yes"),
            Err("invalid value 'yes': use true or false".to_owned())
        );
    }

    #[test]
    fn numbers_have_only_digits() {
        assert_eq!(number::<u32>("3"), Ok(3));
        for text in ["", "+3", "-3", "three", "4294967296"] {
            assert!(
                number::<u32>(text).unwrap_err().contains("for example 3"),
                "{text}"
            );
        }
        assert_eq!(port_number("8080"), Ok(8080));
        assert!(port_number("0").is_err() && port_number("65536").is_err());
    }

    #[test]
    fn an_invalid_subnet_is_explained() {
        assert!(subnet("10.9.0.0/16").is_ok());
        assert_eq!(
            subnet("ten"),
            Err("invalid subnet 'ten': use for example 10.9.0.0/16".to_owned())
        );
    }

    #[test]
    fn arguments_are_split_as_in_a_shell() {
        assert_eq!(
            words("--port 6380 --name 'a b'").unwrap(),
            ["--port", "6380", "--name", "a b"]
        );
        assert_eq!(words("--colour #f80 3").unwrap(), ["--colour", "#f80", "3"]);
        assert_eq!(words("").unwrap(), Vec::<String>::new());
        assert!(words("'a").unwrap_err().contains("unclosed quote"));
    }
}
