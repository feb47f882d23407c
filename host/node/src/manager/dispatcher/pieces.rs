//! Splits the delta of a view into pieces that fit into frames. The code here is pure.
use minicloud_core::view::{AssignedTask, NodeEndpoint, Patch, ServiceRoute, ViewDelta};

/// The approximate size of a row without its lists, in bytes.
const ROW_BYTES: usize = 256;
/// The approximate size of a backend, in bytes.
const BACKEND_BYTES: usize = 96;
/// The approximate size of an address of a task, in bytes.
const ADDRESS_BYTES: usize = 8;
/// The approximate size of a public address of a node, in bytes.
const PUBLIC_ADDRESS_BYTES: usize = 40;

/// Splits a delta into pieces of about `bytes_max` each. A row is never split, so a
/// piece with a large one can be larger.
///
/// The view is only complete after all pieces are applied. The first piece starts at the index at
/// which the delta starts. Each later piece starts at the index at which the delta ends.
pub(super) fn pieces(delta: ViewDelta, bytes_max: usize) -> Vec<ViewDelta> {
    let rows = delta.networks_put.len();
    let mut pieces = Pieces {
        finished: Vec::new(),
        current: ViewDelta {
            from: delta.from,
            to: delta.to,
            tasks_dropped: delta.tasks_dropped,
            networks_put: delta.networks_put,
            networks_dropped: delta.networks_dropped,
            services_dropped: delta.services_dropped,
            nodes_dropped: delta.nodes_dropped,
            volumes_dropped: delta.volumes_dropped,
            egress: delta.egress,
            https: delta.https,
            monitoring: delta.monitoring,
            ..ViewDelta::default()
        },
        current_bytes: ROW_BYTES * rows,
        bytes_max,
    };

    for node in delta.nodes_put {
        let piece = pieces.piece_for(node_bytes(&node));
        piece.nodes_put.push(node);
    }
    for service in delta.services_put {
        let piece = pieces.piece_for(service_bytes(&service));
        piece.services_put.push(service);
    }
    for volume in delta.volumes_put {
        let piece = pieces.piece_for(2 * ROW_BYTES);
        piece.volumes_put.push(volume);
    }
    for task in delta.tasks_put {
        let piece = pieces.piece_for(task_bytes(&task));
        piece.tasks_put.push(task);
    }

    pieces.finished.push(pieces.current);
    pieces.finished
}

/// Splits patches into groups of about `bytes_max` each.
pub(super) fn groups_of_patches(patches: Vec<Patch>, bytes_max: usize) -> Vec<Vec<Patch>> {
    let (mut groups, mut bytes) = (Vec::<Vec<Patch>>::new(), 0);
    for patch in patches {
        let patch_bytes = BACKEND_BYTES * patch.entries();
        bytes += patch_bytes;
        match groups.last_mut() {
            Some(group) if bytes <= bytes_max => group.push(patch),
            _ => {
                groups.push(vec![patch]);
                bytes = patch_bytes;
            }
        }
    }
    groups
}

struct Pieces {
    finished: Vec<ViewDelta>,
    current: ViewDelta,
    current_bytes: usize,
    bytes_max: usize,
}

impl Pieces {
    /// Returns the piece for a row of this size. If the row does not fit into the current piece,
    /// this starts a new one.
    fn piece_for(&mut self, row_bytes: usize) -> &mut ViewDelta {
        if self.current_bytes > 0 && self.current_bytes + row_bytes > self.bytes_max {
            let next = ViewDelta {
                from: self.current.to,
                to: self.current.to,
                ..ViewDelta::default()
            };
            self.finished
                .push(std::mem::replace(&mut self.current, next));
            self.current_bytes = 0;
        }

        self.current_bytes += row_bytes;
        &mut self.current
    }
}

fn node_bytes(node: &NodeEndpoint) -> usize {
    let networks = node.task_addresses.iter();
    let addresses: usize = networks.map(|(_, addresses)| addresses.len()).sum();
    let public = node.public_addresses.len();
    ROW_BYTES + ADDRESS_BYTES * addresses + PUBLIC_ADDRESS_BYTES * public
}

fn service_bytes(service: &ServiceRoute) -> usize {
    ROW_BYTES * (1 + 2 * service.http_routes.len()) + BACKEND_BYTES * service.backends.len()
}

fn task_bytes(task: &AssignedTask) -> usize {
    let template = &task.template;
    let args: usize = template.args.iter().map(|arg| arg.len() + 8).sum();
    let env: usize = template
        .env
        .iter()
        .map(|(key, value)| key.len() + value.len() + 16)
        .sum();
    let authorities: usize = template.egress.authorities.iter().map(String::len).sum();
    (2 + template.egress.rules.len()) * ROW_BYTES + args + env + authorities
}
