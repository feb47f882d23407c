//! Views that need several frames.
use super::*;

#[tokio::test(start_paused = true)]
async fn a_large_view_is_sent_in_pieces() {
    let fixture = Fixture::new();
    for id in 1..=3_000 {
        fixture.task(id, 1);
    }

    let mut session = fixture.connect(1).await;
    let deltas = session.next_view().await;
    assert!(deltas.len() > 1, "the view has {} pieces", deltas.len());
    assert_eq!(
        session.view,
        minicloud_core::view::node_view(&fixture.cluster.state(), fixture.nodes[1])
    );
}

#[tokio::test(start_paused = true)]
async fn an_interrupted_view_continues_although_its_state_is_long_gone() {
    continues_after(Duration::from_secs(300), |_| {}).await;
}

#[tokio::test(start_paused = true)]
async fn an_interrupted_view_continues_after_an_election() {
    let elect = |fixture: &Fixture| fixture.cluster.elect(Some(fixture.nodes[0]));
    continues_after(Duration::from_secs(60), elect).await;
}

async fn continues_after(pause: Duration, interruption: fn(&Fixture)) {
    let fixture = Fixture::new();
    for id in (1..=3_000).map(|number| 2 * number) {
        fixture.task(id, 1);
    }

    let mut view = NodeView::default();
    let mut session = fixture.connect_with(1, Index(0), Some(&view)).await;
    let ToNode::View { delta, more: true } = session.receive().await else {
        panic!("the view must have several pieces");
    };
    view.apply(*delta).unwrap();
    drop(session);
    interruption(&fixture);

    for id in (0..500).map(|number| 2 * number + 1) {
        fixture.task(id, 1);
    }
    tokio::time::sleep(pause).await;

    let mut session = fixture.connect_with(1, Index(0), Some(&view)).await;
    let deltas = session.next_view().await;
    let sent: usize = deltas.iter().map(|delta| delta.tasks_put.len()).sum();
    assert_eq!(sent, 3_500 - view.tasks.len());
    assert_eq!(
        session.view,
        minicloud_core::view::node_view(&fixture.cluster.state(), fixture.nodes[1])
    );
}
