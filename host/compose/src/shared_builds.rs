//! Gives a service the build of the other service whose image it names, as a worker often does.
use crate::load::Loaded;
use crate::model::At;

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

    fn copy_build(&mut self, builder: &str, key: &str) {
        let services = &mut self.compose.services;
        let source = services[builder].value.clone();
        let Some(At { value: own, .. }) = services.get_mut(key) else {
            return;
        };

        own.build = source.build;
        own.minicloud.dockerfile = own.minicloud.dockerfile.or(source.minicloud.dockerfile);
        own.minicloud.skip = own.minicloud.skip.take().or(source.minicloud.skip);
    }
}
