//! Prints where the services of a project answer, at the end of `compose up`.
use minicloud_client::Client;
use minicloud_compose::Project;
use minicloud_core::certificate::Source;

use super::node::ProjectNode;
use crate::project::routes;

/// Prints the URLs of a project for `compose up`, and how to trust their certificates.
pub(super) async fn report(node: &ProjectNode, client: &Client, project: &Project) {
    let urls = routes::check(client, project).await;
    for (service, url) in &urls {
        eprintln!("Service {}  {url}", service.key);
    }

    if !urls.is_empty() && has_local_name(project) {
        eprintln!(
            "For HTTPS with local names, clients must trust the certificate from '{} cert ca'.",
            node.command()
        );
    }
}

/// Whether the local authority signs the certificate for a route of the project.
fn has_local_name(project: &Project) -> bool {
    let mut routes = project.services.iter().flat_map(|service| &service.routes);
    routes.any(|route| Source::of_host(&route.host) == Source::Local)
}
