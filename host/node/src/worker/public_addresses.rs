//! Reports the public addresses of this node to the leader, so that other nodes keep their tasks from them.
use std::net::IpAddr;

use minicloud_core::id::NodeId;
use minicloud_core::limits::PUBLIC_ADDRESSES_MAX;
use minicloud_core::view::NodeView;
use minicloud_node_network::gateway::own_public_addresses;
use tokio::time::sleep;

use crate::limits::PUBLIC_ADDRESSES_INTERVAL;
use crate::worker::session::SessionHandle;

/// Reports the addresses whenever the view has other ones.
pub async fn report_public_addresses(node: NodeId, session: SessionHandle) {
    let recorded = |view: &NodeView| Some(view.nodes.get(&node)?.public_addresses.clone());
    let mut views = session.view();

    while views
        .wait_for(|view| recorded(view).is_some())
        .await
        .is_ok()
    {
        if let Ok(addresses) = own_public_addresses() {
            let addresses: Vec<IpAddr> = addresses.into_iter().take(PUBLIC_ADDRESSES_MAX).collect();
            if recorded(&views.borrow()).as_ref() != Some(&addresses) {
                session.report_public_addresses(addresses);
            }
        }
        sleep(PUBLIC_ADDRESSES_INTERVAL).await;
    }
}
