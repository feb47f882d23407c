//! Chooses among the manifests of an image index, which has one for each platform.
//!
//! Tools disagree on the name of the Wasm platform. The CNCF's layout has `wasip2/wasm` and
//! `wasip1/wasm`, Docker has `wasi/wasm` and the older `wasi/wasm32`, and some swap the two parts.
use serde::Deserialize;

use super::OciError;
use super::error::one_line;

/// The systems that a task can run, the most likely to have a component first.
const SYSTEMS: [&str; 4] = ["wasip2", "wasip3", "wasi", "wasip1"];
const ARCHITECTURES: [&str; 2] = ["wasm", "wasm32"];
/// Docker's signatures and reports have this system and architecture.
const ATTESTATION: &str = "unknown/unknown";

#[derive(Deserialize)]
pub(crate) struct Index {
    manifests: Vec<Entry>,
}

#[derive(Deserialize)]
struct Entry {
    digest: String,
    platform: Option<Platform>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Platform {
    os: String,
    architecture: String,
}

impl Index {
    /// Returns the digests of the manifests that can have a component, the most likely one first.
    pub(crate) fn candidates(&self) -> Vec<&str> {
        let mut ranked = Vec::new();
        for entry in &self.manifests {
            if let Some(rank) = entry.rank() {
                ranked.push((rank, entry.digest.as_str()));
            }
        }

        ranked.sort_by_key(|(rank, _)| *rank);
        ranked.into_iter().map(|(_, digest)| digest).collect()
    }

    /// Returns the error for an index without a Wasm platform.
    pub(crate) fn other_platforms(&self) -> Option<OciError> {
        let mut names = Vec::new();
        for entry in &self.manifests {
            let platform = entry.platform.as_ref()?;
            if platform.wasm_rank().is_some() {
                return None;
            }
            names.push(format!("{}/{}", platform.os, platform.architecture));
        }

        names.retain(|name| name != ATTESTATION);
        names.dedup();
        Some(OciError::NoComponent(if names.is_empty() {
            "it is empty".to_owned()
        } else {
            format!(
                "it is for {}, but minicloud runs Wasm components, such as those for wasip2/wasm",
                one_line(&names.join(", "))
            )
        }))
    }
}

impl Entry {
    fn rank(&self) -> Option<usize> {
        let Some(platform) = &self.platform else {
            return Some(SYSTEMS.len() + 1);
        };

        // Some components are published for the platform of the machine that pulls them.
        let own = match std::env::consts::ARCH {
            "x86_64" => "amd64",
            "aarch64" => "arm64",
            other => other,
        };
        let is_own = platform.os == "linux" && platform.architecture == own;
        platform.wasm_rank().or(is_own.then_some(SYSTEMS.len() + 2))
    }
}

impl Platform {
    fn wasm_rank(&self) -> Option<usize> {
        let (os, architecture) = (self.os.to_lowercase(), self.architecture.to_lowercase());
        let system = if ARCHITECTURES.contains(&architecture.as_str()) {
            os
        } else if ARCHITECTURES.contains(&os.as_str()) {
            architecture
        } else {
            return None;
        };

        // Go's modules for browsers.
        if system == "js" {
            return None;
        }
        let rank = SYSTEMS.iter().position(|known| *known == system);
        Some(rank.unwrap_or(SYSTEMS.len()))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// The digest of each entry is the name of its platform.
    fn index(platforms: &[&str]) -> Index {
        let entries = platforms.iter().map(|name| match name.split_once('/') {
            Some((os, architecture)) => {
                json!({"digest": name, "platform": {"os": os, "architecture": architecture}})
            }
            None => json!({"digest": name}),
        });
        serde_json::from_value(json!({"manifests": entries.collect::<Vec<_>>()})).unwrap()
    }

    #[test]
    fn every_spelling_of_the_wasm_platform_is_a_candidate() {
        let index = index(&[
            "none",
            "unknown/unknown",
            "windows/amd64",
            "js/wasm",
            "unknown/wasm32",
            "Wasip1/wasm",
            "wasi/wasm32",
            "wasi/wasm",
            "wasm/wasi",
            "wasip3/wasm",
            "wasip2/wasm",
        ]);
        assert_eq!(
            index.candidates().join(" "),
            "wasip2/wasm wasip3/wasm wasi/wasm32 wasi/wasm wasm/wasi Wasip1/wasm unknown/wasm32 none"
        );
        assert!(index.other_platforms().is_none());
    }

    #[test]
    fn an_index_of_containers_is_refused_with_its_platforms() {
        let index = index(&["linux/amd64", "unknown/unknown", "linux/arm", "linux/arm"]);
        let error = index.other_platforms().unwrap().to_string();
        assert!(
            error.contains("it is for linux/amd64, linux/arm, but"),
            "{error}"
        );
    }
}
