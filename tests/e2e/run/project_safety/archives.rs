//! `volume import` with archives as bsdtar writes them: in the format pax with holes, and filled up with zeros.
use std::os::unix::fs::FileExt;

use super::Desk;
use crate::connect::routes::site::assert_contains;
use crate::support::programs::output;
use crate::support::quote;

#[test]
fn holes_and_padding_are_understood() {
    let desk = Desk::new();
    desk.write("last", "last");
    let holes = std::fs::File::create(desk.folder.join("holes")).unwrap();
    // The map of so many parts needs several blocks.
    for part in 1..80 {
        holes.write_all_at(b"data", part << 15).unwrap();
    }
    holes.set_len(3 << 20).unwrap();
    let read = |path: &str| std::fs::read(desk.folder.join(path)).unwrap();
    let tar = |flags: &str| {
        let (folder, archive) = (quote(&desk.folder), quote(desk.folder.join("archive")));
        output(&format!(
            "tar -c {flags} -f {archive} -C {folder} holes last"
        ));
        read("archive")
    };
    let import = |volume: &str| {
        desk.ok(&format!("volume create {volume}"));
        let imported = desk.ok(&format!("volume import {volume} archive"));
        assert_contains(&imported, "Imported 2 entries");
        for file in ["holes", "last"] {
            desk.ok(&format!("volume cp {volume}:{file} {volume}-{file}"));
            assert!(read(&format!("{volume}-{file}")) == read(file), "{volume}");
        }
    };

    desk.write("archive", [tar("-z"), vec![0; 10_000]].concat());
    import("padded");
    desk.write("archive", [tar("-z"), vec![0, 0, 1, 2]].concat());
    desk.refused("volume import padded archive");

    for (index, version) in ["0.0", "0.1", "1.0"].iter().enumerate() {
        let archive = tar(&format!("--format=pax --sparse-version={version}"));
        assert!(archive.len() < 2 << 20, "the archive has no holes");
        import(&format!("sparse{index}"));
    }

    let mut damaged = read("archive");
    let size = damaged.windows(10).position(|text| text == b"realsize=3");
    damaged[size.unwrap() + 9] = b'1';
    desk.write("archive", damaged);
    let error = desk.refused("volume import padded archive");
    assert_contains(&error, "the map of its holes is invalid");
}
