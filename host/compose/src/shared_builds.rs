//! Gives a service the build of the other service whose image it names, as a worker often does.
use crate::load::Loaded;
use crate::tree::{Entry, Kind, Map, Node};

/// The keys of `x-minicloud` that concern the build.
const OF_BUILD: [&str; 2] = ["dockerfile", "skip"];

impl Loaded {
    /// Afterwards, such a service is checked, built and watched as if it had that `build` itself.
    pub fn share_builds(&mut self) {
        for key in Vec::from_iter(self.compose.services.keys().cloned()) {
            if let Some(builder) = self.builder_of(&key) {
                self.copy_build(&builder, &key);
            }
        }
    }

    fn builder_of(&self, key: &str) -> Option<String> {
        let own = &self.compose.services.get(key)?.value;
        let is_plain = own.build.is_none() && own.pull_policy.is_none();
        let image = &own.image.as_ref().filter(|_| is_plain)?.value;

        // A service with a profile may not be built at all.
        let (builder, _) = self.compose.services.iter().find(|(key, other)| {
            let other = &other.value;
            let usual = format!("{}-{}", self.name, key.to_lowercase());
            let name = other.image.as_ref().map_or(&usual, |image| &image.value);
            other.build.is_some()
                && other.profiles.0.is_empty()
                && name.trim_end_matches(":latest") == image.trim_end_matches(":latest")
        })?;
        Some(builder.clone())
    }

    fn copy_build(&mut self, builder: &str, key: &str) -> Option<()> {
        let build = self.compose.services.get(builder)?.value.build.clone();
        self.compose.services.get_mut(key)?.value.build = build;

        let services = self.tree.as_map_mut()?.get_mut("services")?.as_map_mut()?;
        let source = services.get(builder)?.clone();
        let target = services.get_mut(key)?.as_map_mut()?;
        put(target, "build", source.get("build")?.clone());

        let extension = source.get("x-minicloud")?;
        if target.get("x-minicloud").is_none() {
            put(
                target,
                "x-minicloud",
                Node::new(Kind::Map(Map::default()), &extension.at),
            );
        }
        let own = target.get_mut("x-minicloud")?.as_map_mut()?;
        for name in OF_BUILD {
            if let (None, Some(value)) = (own.get(name), extension.get(name)) {
                put(own, name, value.clone());
            }
        }
        Some(())
    }
}

fn put(map: &mut Map, key: &str, value: Node) {
    map.put(Entry {
        key: key.to_owned(),
        key_at: value.at.clone(),
        value,
    });
}
