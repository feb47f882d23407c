//! What the name of a file says about it: its content type, and how long clients may keep it. Pure.

/// Clients keep the file, but ask before each use whether it has changed.
pub const REVALIDATE: &str = "no-cache";
pub const UNKNOWN_TYPE: &str = "application/octet-stream";
const KEEP_FOR_A_YEAR: &str = "public, max-age=31536000, immutable";

/// The folders in which SvelteKit and Next.js put only files with a hash in their path.
const HASHED_FOLDERS: [&str; 2] = ["_app/immutable/", "_next/static/"];
/// The folders in which Vite and Astro put files with a hash in Base64, among others.
const BUNDLE_FOLDERS: [&str; 2] = ["assets", "_astro"];
const HASH_CHARS_MIN: usize = 8;
/// How often a hash changes between digits, small letters and capitals. Dates and words do less.
const CLASS_CHANGES_MIN: usize = 3;

/// Returns the value of `Content-Type`. Text is assumed to be UTF-8.
pub fn content_type(name: &str) -> String {
    known_content_type(name).unwrap_or_else(|| UNKNOWN_TYPE.to_owned())
}

/// The same, if the name has a known extension.
pub fn known_content_type(name: &str) -> Option<String> {
    Some(match mime_guess::from_path(name).first_raw()? {
        // An XML document declares its own encoding.
        "text/xml" => "application/xml".to_owned(),
        "application/javascript" => "text/javascript; charset=utf-8".to_owned(),
        text if text.starts_with("text/") => format!("{text}; charset=utf-8"),
        other => other.to_owned(),
    })
}

/// Returns the value of `Cache-Control`.
///
/// A hash that is not recognised costs a conditional request. A word that is taken for a hash
/// leaves visitors with an old file for a year, so doubtful names count as not hashed.
pub fn cache_control(name: &str) -> &'static str {
    if is_hashed(name) {
        KEEP_FOR_A_YEAR
    } else {
        REVALIDATE
    }
}

fn is_hashed(name: &str) -> bool {
    let (folders, file) = name.rsplit_once('/').unwrap_or(("", name));
    let Some((stem, extension)) = file.rsplit_once('.') else {
        return false;
    };

    if HASHED_FOLDERS.iter().any(|folder| name.starts_with(folder)) {
        return true;
    }

    // Pages and data often have the id of a record in their name.
    let is_code = matches!(extension, "js" | "mjs" | "css" | "wasm" | "woff" | "woff2");
    let in_bundle = BUNDLE_FOLDERS.contains(&folders.rsplit('/').next().unwrap_or_default());
    let is_image = matches!(
        extension,
        "avif" | "gif" | "jpeg" | "jpg" | "png" | "svg" | "webp"
    );

    (is_code && stem.split(['.', '-']).skip(1).any(is_hex_hash))
        || (in_bundle && (is_code || is_image) && ends_with_base64_hash(stem))
}

/// Recognises the hash in `main.3f2a9c1b`.
fn is_hex_hash(part: &str) -> bool {
    part.len() >= HASH_CHARS_MIN
        && part.bytes().all(|c| matches!(c, b'0'..=b'9' | b'a'..=b'f'))
        && class_changes(part.as_bytes()) >= CLASS_CHANGES_MIN
}

/// Recognises the hash in `index-BxK3f9aZ`, but not the words in `Roboto-SemiBold`.
fn ends_with_base64_hash(stem: &str) -> bool {
    let Some(([.., b'-' | b'.'], hash)) = stem.as_bytes().split_last_chunk::<HASH_CHARS_MIN>()
    else {
        return false;
    };

    let is_base64 = |c: &u8| c.is_ascii_alphanumeric() || matches!(c, b'-' | b'_');
    let is_syllable = |letters: &[u8]| {
        letters.iter().all(u8::is_ascii_lowercase) && letters.iter().any(|c| b"aeiou".contains(c))
    };

    hash.iter().all(is_base64)
        && hash.iter().any(u8::is_ascii_lowercase)
        && hash.iter().any(u8::is_ascii_uppercase)
        && !hash.windows(3).any(is_syllable)
        && class_changes(hash) > CLASS_CHANGES_MIN
}

fn class_changes(text: &[u8]) -> usize {
    let class = |c: u8| (c.is_ascii_lowercase(), c.is_ascii_uppercase());

    text.windows(2)
        .filter(|pair| class(pair[0]) != class(pair[1]))
        .count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_extension_gives_the_type() {
        for (name, expected) in [
            ("a/INDEX.HTML", "text/html; charset=utf-8"),
            ("a.js", "text/javascript; charset=utf-8"),
            ("a.mjs", "text/javascript; charset=utf-8"),
            ("a.wasm", "application/wasm"),
            ("a.svg", "image/svg+xml"),
            ("a.avif", "image/avif"),
            ("a.woff2", "font/woff2"),
            ("a.webmanifest", "application/manifest+json"),
            ("feed.xml", "application/xml"),
            ("a.html/b", "application/octet-stream"),
        ] {
            assert_eq!(content_type(name), expected, "{name}");
        }
    }

    #[test]
    fn only_clearly_hashed_names_are_kept() {
        for name in [
            "assets/index-BxK3f9aZ.js",
            "shop/assets/logo-D_q8-Xw2.svg",
            "static/js/main.3f2a9c1b.chunk.js",
            "_app/immutable/chunks/entry.js",
        ] {
            assert_eq!(cache_control(name), KEEP_FOR_A_YEAR, "{name}");
        }

        for name in [
            "index.html",
            "assets/index-BxK3f9aZ.html",
            "videos/thumb-BxK3f9aZ.jpg",
            "users/user-3f2a9c1b.json",
            "assets/Roboto-SemiBold.woff2",
            "assets/jquery.scrollTo.js",
            "assets/icon-MacOSX10.png",
            "assets/logo-v2-FINAL.png",
            "assets/icon-192x192a.png",
            "app-20240101.js",
            "app-01feb2024.js",
            "assets/ééééé.js",
        ] {
            assert_eq!(cache_control(name), REVALIDATE, "{name}");
        }
    }
}
