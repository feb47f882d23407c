//! Warns if a service has a volume, but its image keeps the data somewhere else.
use minicloud_client::Client;
use minicloud_core::spec::Mount;

/// This bundled image uses a volume at this path if it has one. It does not ask for one, because it may be a cache.
const REDIS: (&str, &str) = ("redis", "/data");

/// `image` is a name or a digest. If the node does not know it, the request for the service reports that.
pub(crate) async fn warnings(
    client: &Client,
    image: &str,
    mounts: &[Mount],
    args: &[String],
) -> Vec<String> {
    let writable = Vec::from_iter(mounts.iter().filter(|mount| !mount.read_only));
    let asks_for_file = args.windows(2).any(|pair| pair == ["--appendonly", "yes"]);
    if writable.is_empty() && !asks_for_file {
        return Vec::new();
    }
    let Ok(detail) = client.image(image).await else {
        return Vec::new();
    };

    let mut paths = detail.defaults.volumes;
    let is_unmounted = |path: &str| mounts.iter().all(|mount| mount.target != path);
    if paths.is_empty() && is_unmounted(REDIS.1) {
        let redis = client.image(REDIS.0).await;
        let is_redis = redis.is_ok_and(|redis| redis.summary.digest == detail.summary.digest);
        paths.extend(is_redis.then(|| REDIS.1.to_owned()));
    }

    let other = writable.iter().find(|mount| !paths.contains(&mount.target));
    let mut warnings = Vec::new();
    for path in paths.iter().filter(|path| is_unmounted(path)) {
        match other {
            Some(Mount { source, target, .. }) => warnings.push(format!(
                "this image keeps its data in {path}, but {source} is mounted at {target}; to keep the data there, mount it at {path}"
            )),
            None if asks_for_file => warnings.push(format!(
                "this image keeps its data in {path}, where nothing is mounted; mount a volume there, or the data ends with the task"
            )),
            None => {}
        }
    }
    warnings
}
