//! Builds the images of services, and sends them to the node. Services with the same `build` share one result.
use std::path::PathBuf;

use anyhow::Context;
use minicloud_build::{Built, Options};
use minicloud_client::Client;
use minicloud_client::image::Reference;
use minicloud_client::types::ImageDetail;
use minicloud_compose::{Build, Loaded, Project, Service, Source};
use minicloud_core::spec::Digest;

use super::image::{is_known, name, options};
use crate::image::build;

/// The builds of one command, by their folders and options.
#[derive(Default)]
pub(crate) struct Builds(Vec<((PathBuf, Options), Built)>);

impl Builds {
    /// Does nothing if the service has no `build` section.
    pub(crate) async fn build(
        &mut self,
        client: &Client,
        loaded: &Loaded,
        project: &Project,
        service: &Service,
    ) -> anyhow::Result<Option<Digest>> {
        let Source::Build(source) = &service.source else {
            return Ok(None);
        };

        let name = name(project, service);
        eprintln!("Building {name} in {}", source.folder.display());
        self.build_quietly(client, &name, source, &options(loaded, service, source))
            .await
            .map(Some)
            .with_context(|| format!("{}: service {}", source.at, service.key))
    }

    /// Builds an image, and sends it to the node unless that has it already.
    pub(crate) async fn build_quietly(
        &mut self,
        client: &Client,
        name: &str,
        source: &Build,
        options: &Options,
    ) -> anyhow::Result<Digest> {
        let reference: Reference = name.parse()?;
        let built = self.built(client, source, options).await?;
        let is_same = |known: ImageDetail| {
            known.summary.size == built.component.len() as u64
                && known.defaults == built.defaults
                && known.summary.digest == built.digest()
        };
        if !is_known(client, name).await? || !client.image(name).await.is_ok_and(is_same) {
            build::import(client, &reference, &source.folder, built).await?;
        }
        Ok(built.digest())
    }

    /// Builds an image, unless this command has done that already.
    pub(crate) async fn built(
        &mut self,
        client: &Client,
        source: &Build,
        options: &Options,
    ) -> anyhow::Result<&Built> {
        // The command of a service rarely changes its image, and the survey has tried it.
        let key = (source.folder.clone(), options.clone());
        let fits = |((folder, done), built): &((PathBuf, Options), Built)| {
            let mut wanted = options.clone();
            if !built.depends_on_start {
                wanted.start.clone_from(&done.start);
            }
            *folder == source.folder && *done == wanted
        };
        let index = self.0.iter().position(fits).unwrap_or(self.0.len());
        if index == self.0.len() {
            self.0
                .push((key, build::build(client, &source.folder, options).await?));
        }
        Ok(&self.0[index].1)
    }
}
