//! Clients that are hostile, idle or silent.
use super::site::Site;
use super::streams::deploy;

#[test]
fn hostile_clients_are_refused_and_others_are_served() {
    let Some(site) = Site::start(1) else { return };
    let visitor = &deploy(&site)[0];
    let tasks = || site.ok("service ps -q web") + &site.ok("service ps -q socket");
    let before = tasks();

    visitor.python("hostile.py");

    visitor.h2load(100, "https://web.localhost/");
    assert_eq!(tasks(), before);
}

#[test]
#[ignore = "waits for more than two minutes"]
fn idle_connections_are_closed_but_silent_streams_are_not() {
    let Some(site) = Site::start(2) else { return };
    std::thread::scope(|scope| {
        for visitor in deploy(&site) {
            scope.spawn(move || visitor.python("silence.py"));
        }
    });
}
