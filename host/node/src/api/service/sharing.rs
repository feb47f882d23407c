//! Explains how services share a route. `http_table` in `core` divides the requests.
use minicloud_core::http_table::divide;
use minicloud_core::limits::WEIGHT_MAX;
use minicloud_core::state::{ClusterState, Service};

/// The services that have one route, in the order in which they got it.
pub(super) struct Sharing<'a> {
    route: String,
    services: Vec<&'a Service>,
}

impl<'a> Sharing<'a> {
    pub(super) fn of(state: &'a ClusterState, route: String) -> Sharing<'a> {
        let mut services: Vec<&Service> = Vec::new();
        for service in state.services.values() {
            if !service.removing && service.routed_since.contains_key(&route) {
                services.push(service);
            }
        }

        services.sort_by_key(|service| service.routed_since.get(&route));
        Sharing { route, services }
    }

    /// Whether the service gets requests while all services are healthy.
    pub(super) fn gives_requests_to(&self, service: &Service) -> bool {
        let weights: Vec<_> = self
            .services
            .iter()
            .map(|other| other.spec.weight)
            .collect();
        let mut shares = self.services.iter().zip(divide(&weights));
        shares.any(|(other, share)| other.id == service.id && share > 0)
    }

    /// Explains why the service does not get the share that its user may expect.
    pub(super) fn warning(&self, service: &Service) -> Option<String> {
        let (route, name) = (&self.route, &service.spec.name);
        let (main, weights, all) = (self.main(), self.weights(), u32::from(WEIGHT_MAX));

        match main {
            Some(main) if main.id != service.id && service.spec.weight.is_none() => Some(format!(
                "service '{}' gets the requests for {route}; to send some to '{name}', run 'minicloud service update --weight 10 {name}'",
                main.spec.name
            )),
            None if self.services.len() == 1 && weights < all => Some(format!(
                "service '{name}' gets all requests for {route}, because no other service has this route"
            )),
            None if weights == 0 => Some(format!(
                "no service gets the requests for {route}; raise a weight"
            )),
            _ if weights > all || (main.is_none() && weights < all) => Some(format!(
                "the weights for {route} add up to {weights} instead of 100, so all requests are divided in proportion to them"
            )),
            _ => None,
        }
    }

    /// The service that gets what the weights leave.
    fn main(&self) -> Option<&Service> {
        self.services
            .iter()
            .copied()
            .find(|service| service.spec.weight.is_none())
    }

    fn weights(&self) -> u32 {
        self.services
            .iter()
            .filter_map(|service| service.spec.weight.map(u32::from))
            .sum()
    }
}
