//! Hides the values of a service or an image from those who do not own it.
use minicloud_client::image::ImageDefaults;
use minicloud_client::types::{ServiceDetail, ServiceSummary};
use minicloud_core::event::{Event, Subject};
use minicloud_core::spec::HttpRoute;

use super::super::Context;

const HIDDEN: &str = "(hidden)";
/// Clients parse routes, so a hidden hash must still have the form of bcrypt.
const HIDDEN_HASH: &str = "$2b$04$.....................................................";

impl Context {
    pub(in crate::api) fn redact_summary(&self, service: &mut ServiceSummary) {
        if !self.owns(&service.name) {
            hide_passwords(&mut service.routes);
        }
    }

    pub(in crate::api) fn redact_detail(&self, service: &mut ServiceDetail) {
        if self.owns(&service.summary.name) {
            return;
        }

        hide_passwords(&mut service.summary.routes);
        for spec in service.previous_spec.iter_mut().chain([&mut service.spec]) {
            hide_passwords(&mut spec.routes);
            hide(&mut spec.task.args, spec.task.env.values_mut());
        }
    }

    pub(in crate::api) fn redact_defaults(&self, defaults: &mut ImageDefaults) {
        hide(&mut defaults.args, defaults.env.values_mut());
    }

    pub(in crate::api) fn may_see(&self, event: &Event) -> bool {
        !matches!(event.subject, Subject::Secret | Subject::Config) || self.owns(&event.name)
    }
}

fn hide<'a>(args: &mut Vec<String>, values: impl Iterator<Item = &'a mut String>) {
    if !args.is_empty() {
        *args = vec![HIDDEN.to_owned()];
    }
    for value in values {
        HIDDEN.clone_into(value);
    }
}

fn hide_passwords(routes: &mut [HttpRoute]) {
    for user in routes.iter_mut().flat_map(|route| &mut route.rules.users) {
        HIDDEN_HASH.clone_into(&mut user.hash);
    }
}
