//! How full a volume is.
use minicloud_core::state::Volume;

use super::{Finding, Kind, Situation};
use crate::limits::VOLUME_PERCENT_MAX;
use crate::text::bytes;

impl Situation {
    pub(super) fn of_space(&self, volume: &Volume) -> Option<Finding> {
        let (name, used, limit) = (
            &volume.spec.name,
            self.load.used_bytes(volume)?,
            volume.size_bytes?,
        );
        (used >= limit / 100 * VOLUME_PERCENT_MAX).then(|| {
            Finding::warning(
                Kind::NoSpace,
                format!("Volume {name} is nearly full: it uses {} of {}.", bytes(used), bytes(limit)),
                format!("Remove data, or raise the limit with 'minicloud service update --mount-add source={name},target=PATH,size=SIZE SERVICE'."),
            )
        })
    }
}
