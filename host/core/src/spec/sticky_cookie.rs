//! The settings of the cookie by which a route sends all requests of a visitor to one task.
use std::fmt;
use std::num::NonZeroU32;

use crate::id::{ServiceId, TaskId};
use crate::limits::ROUTE_COOKIE_NAME_BYTES_MAX;

/// The option `sticky=cookie` of a route, with those that start with `sticky-`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StickyCookie {
    /// By default, each service has its own name, so that the services of one host do not disturb each other.
    name: Option<String>,
    same_site: Option<SameSite>,
    /// By default, the cookie ends with the session of the browser.
    max_age_s: Option<NonZeroU32>,
    is_open_to_scripts: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display, strum::EnumString)]
#[strum(ascii_case_insensitive)]
enum SameSite {
    Lax,
    Strict,
    None,
}

impl StickyCookie {
    pub(super) const OPTION: &str = "sticky=cookie";

    /// Applies the option `sticky-SETTING=VALUE`. The error says what to write instead.
    pub fn set(&mut self, setting: &str, value: &str) -> Result<(), &'static str> {
        const _: () = assert!(ROUTE_COOKIE_NAME_BYTES_MAX == 64);

        match setting {
            "name" if is_name(value) => self.name = Some(value.to_owned()),
            "name" => {
                return Err("name the cookie with 1 to 64 letters, digits or signs of -_.");
            }
            "samesite" => {
                let advice = "use lax, strict or none for SameSite";
                self.same_site = Some(value.parse().map_err(|_| advice)?);
            }
            "maxage" => {
                let advice = "give the lifetime of the cookie in seconds, such as 3600";
                self.max_age_s = Some(value.parse().map_err(|_| advice)?);
            }
            "httponly" => {
                let advice = "use true or false for HttpOnly";
                self.is_open_to_scripts = !value.parse::<bool>().map_err(|_| advice)?;
            }
            _ => return Err("use sticky-name, sticky-samesite, sticky-maxage or sticky-httponly"),
        }
        Ok(())
    }

    /// Returns the name of the cookie for the tasks of a service.
    pub fn name(&self, service: ServiceId) -> String {
        let own = self.name.clone();
        own.unwrap_or_else(|| format!("minicloud-{service}"))
    }

    /// Returns the value of `Set-Cookie`, which is printable ASCII. Routes always use HTTPS.
    pub fn header(&self, service: ServiceId, task: TaskId) -> String {
        let mut header = format!("{}={task}; Path=/; Secure", self.name(service));
        if !self.is_open_to_scripts {
            header += "; HttpOnly";
        }
        if let Some(same_site) = self.same_site {
            header += &format!("; SameSite={same_site}");
        }
        if let Some(seconds) = self.max_age_s {
            header += &format!("; Max-Age={seconds}");
        }
        header
    }
}

/// The options, each after a comma.
impl fmt::Display for StickyCookie {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, ",{}", StickyCookie::OPTION)?;
        if let Some(name) = &self.name {
            write!(f, ",sticky-name={name}")?;
        }
        if let Some(value) = self.same_site {
            write!(f, ",sticky-samesite={}", value.to_string().to_lowercase())?;
        }
        if let Some(seconds) = self.max_age_s {
            write!(f, ",sticky-maxage={seconds}")?;
        }
        if self.is_open_to_scripts {
            f.write_str(",sticky-httponly=false")?;
        }
        Ok(())
    }
}

fn is_name(name: &str) -> bool {
    let is_allowed = |c: u8| c.is_ascii_alphanumeric() || b"-_.".contains(&c);
    (1..=ROUTE_COOKIE_NAME_BYTES_MAX).contains(&name.len()) && name.bytes().all(is_allowed)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spec::HttpRoute;

    #[test]
    fn the_options_become_attributes() {
        for (options, header) in [
            (
                "sticky=cookie",
                "minicloud-000000000007=00000000000z; Path=/; Secure; HttpOnly",
            ),
            (
                "sticky=cookie,sticky-name=io,sticky-samesite=none,sticky-maxage=60,sticky-httponly=false",
                "io=00000000000z; Path=/; Secure; SameSite=None; Max-Age=60",
            ),
        ] {
            let route: HttpRoute = format!("a,{options}").parse().unwrap();
            assert_eq!(route.to_string(), format!("a,{options}"));

            let cookie = route.rules.sticky.unwrap();
            assert_eq!(cookie.header(ServiceId(7), TaskId(35)), header);
        }
    }
}
