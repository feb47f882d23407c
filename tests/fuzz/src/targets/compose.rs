//! Compose files, with the files that they include or extend.
//!
//! A line `--- NAME` starts another file. The text before the first one is `compose.yaml`.
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use minicloud_compose::{Files, Flavour, Request, Wanted, discover, load, start_order};
use minicloud_compose::{translate, yaml};

const FOLDER: &str = "/shop";

struct Memory(BTreeMap<PathBuf, String>);

pub fn run(input: &[u8]) {
    let files = Memory::parse(&String::from_utf8_lossy(input));
    if let Err(error) = load_and_translate(&files) {
        assert!(!error.to_string().is_empty());
    }
}

fn load_and_translate(files: &Memory) -> minicloud_compose::Result<()> {
    let request = Request {
        folder: FOLDER.into(),
        files: discover(files, Path::new(FOLDER))?.files,
        home: Some("/home/me".into()),
        ..Request::default()
    };
    let loaded = load(&request, files)?;
    yaml(&loaded.tree);

    for flavour in [Flavour::Compose, Flavour::Stack] {
        let project = translate(&loaded, flavour, &Wanted::default(), files)?;
        start_order(&project.services)?;
    }
    Ok(())
}

impl Memory {
    fn parse(text: &str) -> Memory {
        let mut files = BTreeMap::<PathBuf, String>::new();
        let mut name = "compose.yaml";
        for line in text.split_inclusive('\n') {
            if let Some(next) = line.strip_prefix("--- ") {
                name = next.trim();
            } else {
                let file = files.entry(Path::new(FOLDER).join(name)).or_default();
                file.push_str(line);
            }
        }
        Memory(files)
    }
}

impl Files for Memory {
    fn read(&self, path: &Path) -> io::Result<String> {
        let text = self.0.get(path).ok_or(io::ErrorKind::NotFound)?;
        Ok(text.clone())
    }

    fn is_file(&self, path: &Path) -> bool {
        self.0.contains_key(path)
    }

    fn is_folder(&self, path: &Path) -> bool {
        let mut files = self.0.keys();
        files.any(|file| file != path && file.starts_with(path))
    }
}
