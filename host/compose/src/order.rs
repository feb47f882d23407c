//! The order in which services start: each one after the services that it depends on.
use std::collections::BTreeMap;

use crate::place::{Error, Result};
use crate::project::Service;

/// Groups services into waves. The services of a wave depend only on services of earlier waves.
pub fn start_order(services: &[Service]) -> Result<Vec<Vec<&Service>>> {
    let mut waiting: BTreeMap<&str, &Service> = BTreeMap::new();
    for service in services {
        waiting.insert(&service.key, service);
    }

    // For each service: how many of its dependencies wait, and which services depend on it.
    let mut missing: BTreeMap<&str, usize> = BTreeMap::new();
    let mut dependents: BTreeMap<&str, Vec<&Service>> = BTreeMap::new();
    for (key, service) in &waiting {
        for need in service
            .needs
            .iter()
            .filter(|need| waiting.contains_key(need.key.as_str()))
        {
            *missing.entry(key).or_default() += 1;
            dependents.entry(&need.key).or_default().push(service);
        }
    }

    let mut waves = Vec::new();
    let mut wave: Vec<&Service> = waiting.values().copied().collect();
    wave.retain(|service| !missing.contains_key(service.key.as_str()));

    while !wave.is_empty() {
        let mut next = Vec::new();
        for service in &wave {
            waiting.remove(service.key.as_str());
            for dependent in dependents.remove(service.key.as_str()).unwrap_or_default() {
                let count = missing.entry(&dependent.key).or_insert(1);
                *count -= 1;
                if *count == 0 {
                    next.push(dependent);
                }
            }
        }

        next.sort_by_key(|service| &service.key);
        waves.push(std::mem::replace(&mut wave, next));
    }

    if !waiting.is_empty() {
        return Err(cycle(&waiting));
    }
    Ok(waves)
}

/// The error for services that can never start, because each of them depends on another one in
/// `waiting`. It names the services of one cycle.
fn cycle(waiting: &BTreeMap<&str, &Service>) -> Error {
    let mut path: Vec<&Service> = Vec::new();
    let mut positions = BTreeMap::new();
    let mut next = waiting.values().next().copied();

    // Each service has a dependency in `waiting`, so following the dependencies leads to a cycle.
    while let Some(service) = next {
        let earlier = positions.insert(&service.key, path.len());
        path.push(service);
        if let Some(start) = earlier {
            path.drain(..start);
            break;
        }

        let mut needs = service.needs.iter();
        next = needs.find_map(|need| waiting.get(need.key.as_str()).copied());
    }

    let keys: Vec<&str> = path.iter().map(|service| service.key.as_str()).collect();
    let message = format!(
        "dependency cycle ({}): remove one of the dependencies",
        keys.join(" -> ")
    );
    Error {
        at: path.first().map(|service| service.at.clone()),
        ..Error::new(message)
    }
}
