//! Text files as editors save them, and PEM files as people join them. The unit tests of each reader
//! have more forms.
use minicloud_client::Client;
use minicloud_client::types::{AddCertificate, UpdateSettings};

use crate::support::{Cluster, DNS_PORT, quote};

/// Returns a certificate and its key.
fn certificate() -> (String, String) {
    let new = rcgen::generate_simple_self_signed(["shop.test".to_owned()]).unwrap();
    (new.cert.pem(), new.signing_key.serialize_pem())
}

#[test]
fn files_from_windows_work_like_clean_ones() {
    let mut cluster = Cluster::new();
    cluster.add_node();
    let (node, second) = (&cluster.nodes[0], &cluster.nodes[1]);
    let write = |name: &str, text: &str| {
        let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        let bytes: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        std::fs::write(cluster.folder().join(name), bytes).unwrap();
        quote(cluster.folder().join(name))
    };

    let (leaf, key) = certificate();
    let chain = write("chain.pem", &format!("{}{leaf}", leaf.trim_end()));
    node.ok(&format!(
        "cert add shop --cert {chain} --key {}",
        write("key.pem", &key)
    ));
    let added = node.json("cert inspect shop").unwrap();
    assert_eq!(added[0]["chain"], leaf.repeat(2));

    let variables = write("vars.env", "FIRST=1\nSECOND=2");
    node.ok(&format!(
        "service create -d --name web --replicas 0 --env-file {variables} --egress-ca {chain} rng"
    ));
    let service = node.json("service inspect web").unwrap().to_string();
    assert!(service.contains(r#""FIRST":"1","SECOND":"2""#), "{service}");

    let token = format!("\u{feff}{}\r", node.ok("join-token -q worker").trim());
    second.ok(&format!(
        "join --token {} --listen-addr {ip}:2377 --dns-addr {ip}:{DNS_PORT} {}",
        quote(token),
        node.ip,
        ip = second.ip
    ));
}

#[test]
fn the_api_loses_no_block_of_pem() {
    let cluster = Cluster::new();
    let (leaf, key) = certificate();
    let glued = format!("{}{leaf}", leaf.trim_end());
    let damaged = format!("{leaf}{}", &leaf[1..]);

    let add = |chain: &str| AddCertificate {
        name: "shop".to_owned(),
        chain: chain.to_owned(),
        key: format!("{}{key}", leaf.trim_end()),
    };
    let trust = |pem: &str| {
        let mut request = UpdateSettings::default();
        request.egress.authorities_add.push(pem.to_owned());
        request
    };
    let mut acme = UpdateSettings::default();
    acme.acme.roots = Some(damaged.clone());

    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let client = Client::connect_data_dir(&cluster.nodes[0].data_dir)
            .await
            .unwrap();
        client.add_certificate(&add(&glued)).await.unwrap();
        client.update_settings(&trust(&glued)).await.unwrap();
        let info = client.info().await.unwrap();
        assert_eq!(info.egress.authorities, [leaf.repeat(2)]);

        for error in [
            client.add_certificate(&add(&damaged)).await.unwrap_err(),
            client.update_settings(&trust(&damaged)).await.unwrap_err(),
            client.update_settings(&acme).await.unwrap_err(),
        ] {
            assert!(error.to_string().contains("is damaged"), "{error}");
        }
    });
    let added = cluster.nodes[0].json("cert inspect shop").unwrap();
    assert_eq!(added[0]["chain"], leaf.repeat(2));
}
