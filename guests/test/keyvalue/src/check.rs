//! Calls every function on an empty bucket, and leaves it empty. A wrong result traps.

use crate::bindings::wasi::{keyvalue0_2_0_draft as first, keyvalue0_2_0_draft2 as second};
use std::collections::BTreeSet;
use std::error::Error;

/// More keys than fit on one page of `list-keys`.
const MANY_KEYS: usize = 2_500;

/// The checks that read the same in both drafts.
macro_rules! check_common {
    ($draft:ident, $bucket:ident, $as_argument:path) => {
        assert_eq!($bucket.get("a")?, None);
        for value in [&b""[..], b"\r\n\0\xff", &[7; 300_000]] {
            $bucket.set("a", value)?;
            assert!($bucket.get("a")?.as_deref() == Some(value));
        }
        assert!($bucket.exists("a")?);
        assert!($draft::atomics::increment(&$bucket, "a", 1).is_err());
        $bucket.delete("a")?;
        assert!(!$bucket.exists("a")?);

        $draft::batch::set_many(&$bucket, &[])?;
        $draft::batch::delete_many(&$bucket, &[])?;
        assert!($draft::batch::get_many(&$bucket, &[])?.is_empty());
        assert!($draft::batch::get_many(&$bucket, &vec![String::new(); 10_001]).is_err());

        let keys = BTreeSet::from_iter((0..MANY_KEYS).map(|number| format!("ü {number}")));
        let pairs = Vec::from_iter(keys.iter().map(|key| (key.clone(), vec![1])));
        $draft::batch::set_many(&$bucket, &pairs)?;
        let mut page = $bucket.list_keys(None)?;
        let mut listed = BTreeSet::from_iter(page.keys);
        while let Some(cursor) = page.cursor {
            page = $bucket.list_keys(Some($as_argument(&cursor)))?;
            listed.extend(page.keys);
        }
        assert!(listed == keys);
        $draft::batch::delete_many(&$bucket, &Vec::from_iter(keys))?;
        assert!(!$bucket.exists("ü 1")?);

        assert_eq!($draft::atomics::increment(&$bucket, "a", 2)?, 2);
        assert_eq!($draft::atomics::increment(&$bucket, "a", 3)?, 5);
    };
}

pub fn first_draft(name: &str) -> Result<(), Box<dyn Error>> {
    let bucket = first::store::open(name)?;
    check_common!(first, bucket, u64::clone);

    assert!(first::atomics::increment(&bucket, "a", u64::MAX).is_err());
    let found = first::batch::get_many(&bucket, &["b".into(), "a".into()])?;
    assert_eq!(found, [None, Some(("a".into(), b"5".into()))]);
    Ok(bucket.delete("a")?)
}

pub fn second_draft(name: &str) -> Result<(), Box<dyn Error>> {
    use second::atomics::{Cas, CasError, increment, swap};

    let bucket = second::store::open(name)?;
    check_common!(second, bucket, String::as_str);
    assert!(bucket.list_keys(Some("x")).is_err());

    let outdated = Cas::new(&bucket, "a")?;
    assert_eq!(increment(&bucket, "a", -6)?, -1);
    let Err(CasError::CasFailed(current)) = swap(outdated, b"lost") else {
        return Err("an outdated swap did not fail".into());
    };
    assert_eq!(current.current()?, Some(b"-1".into()));
    swap(current, b"new")?;
    assert_eq!(Cas::new(&bucket, "b")?.current()?, None);

    let found = second::batch::get_many(&bucket, &["b".into(), "a".into()])?;
    assert_eq!(
        found,
        [("b".into(), None), ("a".into(), Some(b"new".into()))]
    );
    Ok(bucket.delete("a")?)
}
