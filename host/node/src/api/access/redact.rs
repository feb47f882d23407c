//! Hides the values of a service or an image from those who do not own it.
use minicloud_client::image::ImageDefaults;
use minicloud_client::types::{ServiceDetail, ServiceSummary};
use minicloud_core::event::{Event, Subject};
use minicloud_core::id::{FileId, ServiceId};
use minicloud_core::spec::HttpRoute;
use minicloud_core::state::{ClusterState, Object};

use super::super::Context;

const HIDDEN: &str = "(hidden)";
/// Clients parse routes, so a hidden hash must still have the form of bcrypt.
const HIDDEN_HASH: &str = "$2b$04$.....................................................";

impl Context {
    pub(in crate::api) fn redact_summary(
        &self,
        state: &ClusterState,
        service: &mut ServiceSummary,
    ) {
        if !self.owns_service(state, service.id) {
            hide_passwords(&mut service.routes);
        }
    }

    pub(in crate::api) fn redact_detail(&self, state: &ClusterState, service: &mut ServiceDetail) {
        if self.owns_service(state, service.summary.id) {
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
        let is_of_file = matches!(event.subject, Subject::Secret | Subject::Config);
        let Some(grants) = self.limits().filter(|_| is_of_file) else {
            return true;
        };

        // The record goes with the file. Its events then reveal only a name that the user could create itself.
        let (state, id) = (self.local_state(), event.id.parse::<FileId>().ok());
        match id.and_then(|id| state.files.get(&id)) {
            Some(file) => grants.owns_object(&state, Object::file(file)),
            None => grants.has_names_like(&state, &event.name),
        }
    }

    fn owns_service(&self, state: &ClusterState, id: ServiceId) -> bool {
        let service = state.services.get(&id);
        service.is_some_and(|row| self.owns(state, Object::service(row)))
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
