//! Commands for HTTP routes.
use std::collections::BTreeMap;

use minicloud_core::command::Command;
use minicloud_core::http_table::HttpTable;
use minicloud_core::spec::HttpsChange;
use minicloud_core::view;

use super::arguments::Arguments;
use super::{Answer, without_output};
use crate::world::World;

const REQUESTS: u32 = 10_000;

/// `route-ports http=8080 https=8443`
pub(super) fn set_ports(world: &mut World, arguments: &Arguments) -> Answer {
    let port = |key| arguments.number(key).map(|port| port as u16);
    without_output(world.apply(Command::UpdateHttps(HttpsChange {
        http_port: port("http"),
        https_port: port("https"),
        ..HttpsChange::default()
    })))
}

/// `route shop.test/api`: shows where many requests for this URL go.
pub(super) fn show(world: &World, arguments: &Arguments) -> String {
    let url = arguments.word(0);
    let (host, path) = url.split_at(url.find('/').expect("a path"));
    let table = HttpTable::new(&view::routes(&world.state));
    let Some(route) = table.find(host, path) else {
        return "no route".to_owned();
    };

    let mut percentages: BTreeMap<String, f64> = BTreeMap::new();
    for number in 0..REQUESTS {
        let name = match route.target(number.into()) {
            Some(target) => format!("{}:{}", world.services[&target.service], target.port),
            None => "nobody".to_owned(),
        };
        *percentages.entry(name).or_default() += 100.0 / f64::from(REQUESTS);
    }

    let shares = percentages
        .iter()
        .map(|(name, percent)| format!("{name} {percent:.0}%"));
    shares.collect::<Vec<_>>().join(", ")
}
