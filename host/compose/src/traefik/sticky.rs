//! Reads the options `loadbalancer.sticky` of a Traefik service.
use minicloud_core::spec::StickyCookie;

use super::labels::{Options, is_false, is_true};

const PREFIX: &str = "loadbalancer.sticky";

#[derive(Default)]
pub(super) struct Sticky<'a> {
    pub cookie: Option<StickyCookie>,
    /// The options that are obstacles, and the reasons.
    pub ignored: Vec<(&'a str, &'static str)>,
}

impl Sticky<'_> {
    /// As in Traefik, each setting of the cookie turns it on.
    pub(super) fn of(service: &Options) -> Sticky<'_> {
        let mut sticky = Sticky::default();
        for (option, value) in service {
            let Some(rest) = option.strip_prefix(PREFIX) else {
                continue;
            };

            let applied = match (rest, rest.strip_prefix(".cookie.")) {
                ("" | ".cookie", _) if is_false(value) => return Sticky::default(),
                ("" | ".cookie", _) => {
                    sticky.cookie.get_or_insert_default();
                    Ok(())
                }
                (_, Some(setting)) => apply(setting, value, sticky.cookie.get_or_insert_default()),
                (_, None) => Err("only the options of 'sticky.cookie' are supported"),
            };
            if let Err(reason) = applied {
                sticky.ignored.push((option, reason));
            }
        }
        sticky
    }
}

fn apply(setting: &str, value: &str, cookie: &mut StickyCookie) -> Result<(), &'static str> {
    match (setting, value) {
        ("name" | "samesite", "") | ("maxage", "0") | ("path", "/") => Ok(()),
        ("httponly", _) if is_true(value) => cookie.set(setting, "true"),
        ("httponly", _) if is_false(value) => cookie.set(setting, "false"),
        ("name" | "samesite" | "maxage" | "httponly", _) => cookie.set(setting, value),
        // The cookie is always secure, and routes use only HTTPS.
        ("secure", _) => Ok(()),
        ("path" | "domain", _) => Err("the cookie is for all paths of one host"),
        _ => Err("the cookie has no such setting"),
    }
}
