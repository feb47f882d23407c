//! How full a volume is.
use minicloud_core::state::Volume;
use minicloud_core::units::format_size;

use super::{Finding, Kind, Situation};
use crate::limits::VOLUME_PERCENT_MAX;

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
                format!("Volume {name} is nearly full: it uses {} of {}.", format_size(used), format_size(limit)),
                format!("Remove data, or raise the limit with 'minicloud service update --mount-add source={name},target=PATH,size=SIZE SERVICE'."),
            )
        })
    }
}
