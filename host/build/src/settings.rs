//! Reads `minicloud.toml`: the build command for projects without Cargo, and the settings of the
//! image.
use std::path::{Path, PathBuf};

use anyhow::Context;
use minicloud_client::image::ImageDefaults;
use minicloud_node_base::text_file;
use serde::Deserialize;

pub(crate) const SETTINGS_FILE: &str = "minicloud.toml";
/// The environment variable that names a temporary directory with the definitions of interfaces.
pub(crate) const WIT_VARIABLE: &str = "MINICLOUD_WIT";

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Settings {
    pub build: Option<BuildCommand>,
    pub image: Option<ImageDefaults>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct BuildCommand {
    /// A shell command, which runs in the directory of the file.
    pub command: String,
    /// Path of the file that the command creates, relative to the directory.
    pub output: PathBuf,
}

impl Settings {
    /// Reads the file. Returns `None` if the directory has none.
    pub(crate) fn read(folder: &Path) -> anyhow::Result<Option<Settings>> {
        let path = folder.join(SETTINGS_FILE);
        let text = match text_file::read(&path) {
            Ok(text) => text,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(error).with_context(|| path.display().to_string()),
        };

        let settings: Settings =
            toml::from_str(&text).with_context(|| path.display().to_string())?;
        if let Some(image) = &settings.image {
            image
                .check()
                .map_err(anyhow::Error::msg)
                .with_context(|| path.display().to_string())?;
        }
        Ok(Some(settings))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: impl AsRef<[u8]>) -> anyhow::Result<Option<Settings>> {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join(SETTINGS_FILE), text).unwrap();
        Settings::read(folder.path())
    }

    #[test]
    fn an_unknown_key_is_reported_with_its_line() {
        let error = format!(
            "{:#}",
            read("[build]\ncomand = \"make\"\noutput = \"x\"\n").unwrap_err()
        );
        assert!(
            error.contains("comand") && error.contains("line 2"),
            "{error}"
        );
        assert!(read("[image]\nhttp-port = 0").is_err());
        assert_eq!(
            read("[image]\nvolumes = [\"/data\"]\n")
                .unwrap()
                .unwrap()
                .image
                .unwrap()
                .volumes,
            ["/data"]
        );
    }

    #[test]
    fn the_file_can_come_from_any_editor() {
        let text = "[build]\ncommand = '''\nmake\nstrip x'''\noutput = \"x\"\n";
        for file in text_file::as_editors_save(text) {
            let build = read(&file).unwrap().unwrap().build.unwrap();
            assert_eq!(build.command, "make\nstrip x", "{file:?}");
        }
    }
}
