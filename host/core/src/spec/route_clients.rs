//! The settings of the cluster for the clients of HTTP routes: who may name their addresses, and how many
//! requests each one may send.
use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;
use std::time::Duration;

use ipnet::IpNet;
use serde::{Deserialize, Serialize};

use crate::limits::{NAME_CHARS_MAX, ROUTE_RATE_LIMIT_MAX};

/// The periods of a rate limit, with their lengths in seconds.
const PERIODS: [(&str, u64); 3] = [("s", 1), ("m", 60), ("h", 3600)];

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct RouteClients {
    /// The peers whose `X-Forwarded-For` and `X-Forwarded-Proto` count.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub trusted_proxies: Vec<AddressRange>,
    /// The peers that start each connection with a header of the PROXY protocol.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub proxy_protocol: Vec<AddressRange>,
    /// The limit for each client on each node, such as `100/s`, or `none`.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub rate_limit: RateLimit,
}

/// A change to these settings. Fields that are `None` do not change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct RouteClientsChange {
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Vec<String>>))]
    pub trusted_proxies: Option<Vec<AddressRange>>,
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Vec<String>>))]
    pub proxy_protocol: Option<Vec<AddressRange>>,
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>))]
    pub rate_limit: Option<RateLimit>,
}

/// One address, or a network such as `10.1.0.0/16`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct AddressRange(IpNet);

/// A number of requests in a period, such as `100/s`. The default is no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct RateLimit(Option<(u32, Duration)>);

impl RouteClients {
    pub fn trusts(&self, peer: IpAddr) -> bool {
        contains(&self.trusted_proxies, peer)
    }

    pub fn expects_proxy_protocol(&self, peer: IpAddr) -> bool {
        contains(&self.proxy_protocol, peer)
    }
}

impl RouteClientsChange {
    pub fn is_empty(&self) -> bool {
        *self == RouteClientsChange::default()
    }

    pub fn applied_to(&self, settings: RouteClients) -> RouteClients {
        let change = self.clone();
        RouteClients {
            trusted_proxies: change.trusted_proxies.unwrap_or(settings.trusted_proxies),
            proxy_protocol: change.proxy_protocol.unwrap_or(settings.proxy_protocol),
            rate_limit: change.rate_limit.unwrap_or(settings.rate_limit),
        }
    }
}

impl AddressRange {
    /// Whether it contains all addresses of IPv4 or IPv6.
    pub fn is_everything(self) -> bool {
        self.0.prefix_len() == 0
    }
}

impl RateLimit {
    /// Returns the number of requests, which is not 0, and their period. Returns `None` without a limit.
    pub fn get(self) -> Option<(u32, Duration)> {
        self.0
    }
}

/// A socket for both families reports IPv4 peers in IPv6 form.
pub(super) fn contains(ranges: &[AddressRange], address: IpAddr) -> bool {
    let address = address.to_canonical();
    ranges.iter().any(|range| range.0.contains(&address))
}

impl FromStr for AddressRange {
    type Err = String;

    fn from_str(text: &str) -> Result<AddressRange, String> {
        let advice = match text.parse::<IpAddr>().map(IpNet::from).or(text.parse()) {
            Err(_) => "use one such as 192.0.2.7, or a range such as 192.0.2.0/24".to_owned(),
            Ok(range) if range.addr() != range.addr().to_canonical() => {
                "write an IPv4 address in IPv4 form".to_owned()
            }
            Ok(range) if range != range.trunc() => {
                let (all, one) = (range.trunc(), range.addr());
                format!("use {all} for the range, or {one} for one address")
            }
            Ok(range) => return Ok(AddressRange(range)),
        };
        Err(format!("invalid address '{}': {advice}", shown(text)))
    }
}

impl FromStr for RateLimit {
    type Err = String;

    fn from_str(text: &str) -> Result<RateLimit, String> {
        if text == "none" {
            return Ok(RateLimit(None));
        }

        let (requests, unit) = text.split_once('/').unwrap_or((text, "s"));
        let period = PERIODS.iter().find(|(name, _)| *name == unit);
        match (requests.parse(), period) {
            (Ok(requests @ 1..=ROUTE_RATE_LIMIT_MAX), Some((_, seconds))) => {
                Ok(RateLimit(Some((requests, Duration::from_secs(*seconds)))))
            }
            _ => Err(format!(
                "invalid rate limit '{}': use 1 to {ROUTE_RATE_LIMIT_MAX} requests per second, minute or hour, such as 100/s, 600/m or 5000/h, or none",
                shown(text)
            )),
        }
    }
}

fn shown(text: &str) -> String {
    text.escape_debug().take(NAME_CHARS_MAX).collect()
}

impl fmt::Display for AddressRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.prefix_len() == self.0.max_prefix_len() {
            self.0.addr().fmt(f)
        } else {
            self.0.fmt(f)
        }
    }
}

impl fmt::Display for RateLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some((requests, period)) = self.0 else {
            return f.write_str("none");
        };

        let (unit, _) = PERIODS
            .iter()
            .find(|(_, seconds)| *seconds == period.as_secs())
            .expect("only these periods are parsed");
        write!(f, "{requests}/{unit}")
    }
}

impl TryFrom<String> for AddressRange {
    type Error = String;

    fn try_from(text: String) -> Result<AddressRange, String> {
        text.parse()
    }
}

impl TryFrom<String> for RateLimit {
    type Error = String;

    fn try_from(text: String) -> Result<RateLimit, String> {
        text.parse()
    }
}

impl From<AddressRange> for String {
    fn from(range: AddressRange) -> String {
        range.to_string()
    }
}

impl From<RateLimit> for String {
    fn from(limit: RateLimit) -> String {
        limit.to_string()
    }
}
