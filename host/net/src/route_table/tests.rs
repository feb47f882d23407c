use std::collections::BTreeMap;

use minicloud_core::id::{Index, Slot};
use minicloud_core::view::{Backend, ServedRoute};
use proptest::collection::{btree_map, vec};
use proptest::prelude::*;

use super::*;

const NETWORK: NetworkId = NetworkId(1);

/// Whether there is an ingress network, whether each service has a route, and the service of each task.
type Shape = (bool, BTreeMap<u8, bool>, BTreeMap<u8, u8>);

fn shape() -> impl Strategy<Value = Shape> {
    let services = btree_map(0..4u8, any::<bool>(), 0..4);
    let tasks = btree_map(0..6u8, 0..4u8, 0..6);
    (prop::bool::weighted(0.8), services, tasks)
}

fn routes((has_ingress, services, tasks): &Shape) -> Routes {
    let mut routes = Routes::default();
    if *has_ingress {
        let ingress = NetworkRoute {
            id: NetworkId(2),
            name: "ingress".into(),
            subnet: "10.2.0.0/16".parse().unwrap(),
            internal: false,
            attachable: false,
            ingress: true,
            egress: false,
        };
        routes.networks.insert(ingress.id, Arc::new(ingress));
    }

    for (id, has_route) in services {
        let own = tasks.iter().filter(|(_, service)| *service == id);
        let served = ServedRoute {
            route: "shop.test".parse().unwrap(),
            port: 80,
            weight: Some(25),
            since: Index((*id).into()),
        };
        let service = ServiceRoute {
            id: ServiceId((*id).into()),
            name: format!("service-{id}"),
            endpoint_mode: Default::default(),
            vips: [(NETWORK, Ipv4Addr::new(10, 1, 1, *id))].into(),
            aliases: BTreeMap::new(),
            ports: Vec::new(),
            backends: own.map(|(task, _)| backend(*task)).collect(),
            expects_tasks: true,
            http_routes: Vec::from_iter(has_route.then_some(served)),
        };
        routes.services.insert(service.id, Arc::new(service));
    }
    routes
}

fn backend(number: u8) -> Backend {
    Backend {
        task: TaskId(number.into()),
        slot: Slot::Replica(number.into()),
        node: NodeId(1),
        addresses: [(NETWORK, Ipv4Addr::new(10, 1, 0, number))].into(),
        old_http_port: None,
    }
}

/// Leaves out when a group lost its last backend, which a new table cannot know.
fn groups(table: &RouteTable) -> BTreeMap<(NetworkId, ServiceId), String> {
    let shown = |group: &Group| format!("{:?} {}", group.candidates, group.expects_tasks);
    let groups = table.groups.iter();
    groups.map(|(key, group)| (*key, shown(group))).collect()
}

proptest! {
    #[test]
    fn an_updated_table_equals_a_new_one(shapes in vec(shape(), 1..8)) {
        let (mut table, counters) = (RouteTable::default(), Counters::default());
        for routes in shapes.iter().map(routes) {
            table = RouteTable::new(routes.clone(), &table, &counters);
            let new = RouteTable::new(routes, &RouteTable::default(), &Counters::default());

            prop_assert_eq!(&table.services, &new.services);
            prop_assert_eq!(&table.tasks, &new.tasks);
            prop_assert_eq!(&table.owners, &new.owners);
            prop_assert_eq!(groups(&table), groups(&new));
            prop_assert_eq!(format!("{:?}", table.http), format!("{:?}", new.http));
        }
    }
}
