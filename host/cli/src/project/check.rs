//! Finds the mistakes of a project that can be found without a cluster. `config` reports them, and `up`
//! and `stack deploy` call this before they create anything.
//!
//! The rules are not here. This module builds the specs that a node would build, lets the core check
//! them, and names the key of the file that is wrong.
mod keys;
mod ports;

use std::collections::BTreeMap;

use anyhow::{Context, bail};
use ipnet::Ipv4Net;
use minicloud_client::image::{ImageDefaults, Reference};
use minicloud_compose::{Content, Loaded, Project, ProjectFile, Service, Source};
use minicloud_core::spec::{
    Digest, FileKind, FileSpec, Image, NetworkSpec, Payload, PlacementPreference, VolumeSpec,
};
use minicloud_core::state::Setting;
use minicloud_core::version::ClusterVersion;
use minicloud_service_spec::detached_spec;

use super::declare;
use super::files::{self, Names};
use super::image::{self, Resolved};
use crate::flags::parse;
use crate::image::argument::{ImageArgument, check_file};
use crate::input::content;
use keys::Keys;

const VERSION: ClusterVersion = ClusterVersion::CURRENT;

/// The subnets that the file sets, by the name of their network.
type Subnets<'a> = BTreeMap<&'a str, Ipv4Net>;

/// Returns the first mistake of the project as an error.
pub(crate) fn project(loaded: &Loaded, project: &Project) -> anyhow::Result<()> {
    let subnets = networks(loaded, project)?;
    volumes(loaded, project)?;
    for kind in files::KINDS {
        for file in files::used(project, kind) {
            self::file(loaded, file, kind)?;
        }
    }

    for service in &project.services {
        let keys = Keys::of_service(loaded, service);
        image(&keys, project, service)?;
        spec(loaded, &keys, service)?;
        egress(&keys, service, &subnets)?;
    }
    ports::check(loaded, project)
}

fn networks<'a>(loaded: &Loaded, project: &'a Project) -> anyhow::Result<Subnets<'a>> {
    let mut subnets = Subnets::new();
    let mut sorted = Vec::new();

    for network in &project.networks {
        let keys = Keys::new(loaded, "networks", &network.key);
        let text = network.subnet.as_deref().filter(|_| !network.external);
        let subnet = text.map(parse::subnet).transpose();
        let subnet = subnet.map_err(|message| keys.error(Setting::Subnet, &message))?;

        let spec = NetworkSpec {
            name: network.name.clone(),
            labels: network.labels.clone(),
            subnet,
            internal: network.internal,
            attachable: network.attachable,
        };
        spec.find_mistake(VERSION)
            .map_err(|mistake| keys.mistake(&mistake))?;

        // Two keys can name the same network. It is created once.
        if let Some(subnet) = subnet
            && !subnets.contains_key(network.name.as_str())
        {
            subnets.insert(&network.name, subnet);
            sorted.push((subnet, &network.key));
        }
    }

    // If any subnets overlap, two neighbours in this order do.
    sorted.sort();
    for ((wide, other), (narrow, key)) in sorted.iter().zip(sorted.iter().skip(1)) {
        if wide.contains(narrow) {
            let message = format!(
                "subnet {narrow} overlaps network '{other}' ({wide}); choose another subnet"
            );
            return Err(Keys::new(loaded, "networks", key).error(Setting::Subnet, &message));
        }
    }
    Ok(subnets)
}

fn volumes(loaded: &Loaded, project: &Project) -> anyhow::Result<()> {
    // The names of the others are checked where they are mounted.
    let is_declared = |key| loaded.compose.volumes.contains_key(key);

    for volume in project
        .volumes
        .iter()
        .filter(|volume| is_declared(&volume.key))
    {
        let spec = VolumeSpec {
            name: volume.name.clone(),
            labels: volume.labels.clone(),
            node: None,
        };
        spec.find_mistake(VERSION)
            .map_err(|mistake| Keys::new(loaded, "volumes", &volume.key).mistake(&mistake))?;
    }
    Ok(())
}

fn file(loaded: &Loaded, file: &ProjectFile, kind: FileKind) -> anyhow::Result<()> {
    let section = format!("{kind}s");
    let keys = Keys::new(loaded, &section, &file.key);
    let size_bytes = match &file.content {
        None => return Ok(()),
        Some(Content::Text(text)) => text.len(),
        Some(Content::File(path)) => content::read(kind, &file.name, path)
            .with_context(|| keys.setting(Setting::Content, None))?
            .len(),
    };

    let spec = FileSpec {
        kind,
        name: file.name.clone(),
        labels: file.labels.clone(),
        data: Payload::default(),
        size_bytes: size_bytes as u64,
        sealed_with: None,
    };
    spec.find_mistake()
        .map_err(|mistake| keys.mistake(&mistake))
}

/// Checks the name of the image, or that its component file exists.
fn image(keys: &Keys, project: &Project, service: &Service) -> anyhow::Result<()> {
    let name = image::name(project, service);
    let argument = match service.source {
        Source::Image(_) => image::argument(&project.folder, &name),
        Source::Build(_) => ImageArgument::Name(name),
    };

    let checked = match argument {
        ImageArgument::File(path) => check_file(&path),
        ImageArgument::Name(name) if name.parse::<Digest>().is_ok() => Ok(()),
        ImageArgument::Name(name) => name.parse::<Reference>().map(drop).map_err(Into::into),
    };
    checked.with_context(|| keys.path(&["image"], None))
}

fn spec(loaded: &Loaded, keys: &Keys, service: &Service) -> anyhow::Result<()> {
    let image = Resolved {
        built: None,
        image: service.name.clone(),
        name: None,
    };
    let request = declare::request(loaded, service, &image, &Names::default());

    for (index, (text, label)) in request
        .placement_preferences
        .iter()
        .zip(&service.spread)
        .enumerate()
    {
        if text.parse::<PlacementPreference>().is_err() {
            let key = keys.setting(Setting::Preferences, Some(index));
            bail!("{key}: cannot spread over '{label}': use node.labels.NAME");
        }
    }
    for pem in &request.change.egress.authorities_add {
        if let Some(problem) =
            minicloud_service_spec::authorities::authority_problem(pem, "egress_ca")
        {
            return Err(keys.error(Setting::EgressAuthorities, &problem));
        }
    }

    // Two keys can name the same network.
    if request.aliases.len() < request.networks.len() {
        return Err(keys.error(
            Setting::Networks,
            "two of these networks have the same name; use each network only once",
        ));
    }

    let image = Image {
        name: request.image.clone(),
        digest: Digest([0; 32]),
    };
    let spec = detached_spec(request, image, ImageDefaults::default())
        .map_err(|body| anyhow::anyhow!("{}: {}", keys.path(&[], None), body.error))?;
    spec.find_mistake(VERSION)
        .map_err(|mistake| match (mistake.setting, mistake.entry) {
            // The file can have more entries, such as `tmpfs`, which give no mount.
            (Some(Setting::Mounts), Some(index)) if index < service.mounts.len() => {
                keys.error_at(&service.mounts[index].at, "volumes", &mistake.message)
            }
            _ => keys.mistake(&mistake),
        })
}

/// Checks that no address is both on a network of the service and outside the cluster.
fn egress(keys: &Keys, service: &Service, subnets: &Subnets) -> anyhow::Result<()> {
    for attachment in &service.networks {
        let name = attachment.network.as_str();
        if let Some(subnet) = subnets.get(name)
            && let Some(rule) = service
                .egress
                .rules
                .iter()
                .find(|rule| rule.overlaps(*subnet))
        {
            let message = format!(
                "egress rule {rule} overlaps network '{name}' ({subnet}); narrow the rule, or choose another subnet"
            );
            return Err(keys.error(Setting::EgressRules, &message));
        }
    }
    Ok(())
}
