//! Creates a job that runs once with the settings of a service: a request with `copy_of`.
use minicloud_client::types::{CreateService, Created};
use minicloud_core::command::Command;
use minicloud_core::id::ServiceId;
use minicloud_core::state::{ClusterState, Object};
use minicloud_service_spec as spec;

use super::super::Context;
use super::super::error::ApiError;

pub(super) async fn create(
    api: &Context,
    original: &str,
    request: &CreateService,
) -> Result<Created, ApiError> {
    let id = ServiceId(api.random_id());
    let decide = async |state: ClusterState| {
        let service = state.find_service(original)?;
        // The job gets the variables and the image of the service.
        api.check_owns(&state, Object::service(service))?;
        let spec = spec::one_off(&state, service, request.clone())?;
        spec::check_version(&state, &spec)?;

        let (name, spec) = (spec.name.clone(), Box::new(spec));
        Ok((Command::CreateService { id, spec }, name))
    };

    let (applied, name) = api.decide(1, decide).await?;
    Ok(Created {
        id: id.to_string(),
        name,
        index: applied.index,
        warnings: Vec::new(),
    })
}
