//! The routes and certificates in the files of version 0.3.
use std::sync::Arc;

use minicloud_core::certificate::{
    Acme, AcmeAccount, AcmeChange, Certificate, CertificateChange, Challenge, Failure, Issued,
    Order, SealedKey, Source,
};
use minicloud_core::command::Command;
use minicloud_core::id::{CertificateId, FileId, Index};
use minicloud_core::spec::{HttpsChange, Payload};
use minicloud_core::state::Row;
use minicloud_core::time::Timestamp;

pub(super) fn commands() -> Vec<Command> {
    let set_account = CertificateChange::SetAccount {
        settings: acme().settings,
        replaces: Some(FileId(4)),
        account: acme().account,
    };
    vec![
        Command::UpdateHttps(https_change()),
        CertificateChange::Put(Box::new(certificate())).into(),
        CertificateChange::Remove(CertificateId(6)).into(),
        CertificateChange::Configure(acme_change()).into(),
        set_account.into(),
    ]
}

pub(super) fn add_to(rows: &mut Vec<Row>) {
    for row in rows.iter_mut() {
        match row {
            Row::Cluster(cluster) => {
                let cluster = Arc::make_mut(cluster);
                cluster.https = https_change().applied_to(Default::default());
                cluster.acme = acme();
            }
            Row::Service(service) => {
                let service = Arc::make_mut(service);
                service
                    .routed_since
                    .insert("*.example.com/api".to_owned(), Index(12));

                let spec = Arc::make_mut(&mut service.spec);
                spec.routes = vec!["*.example.com/api,port=81,protocol=h2c".parse().unwrap()];
                spec.weight = Some(10);
            }
            _ => {}
        }
    }
    rows.push(Row::Certificate(Arc::new(certificate())));
}

fn https_change() -> HttpsChange {
    HttpsChange {
        http_port: Some(81),
        https_port: Some(444),
        nodes: Some(vec!["node.labels.edge==true".parse().unwrap()]),
    }
}

fn acme_change() -> AcmeChange {
    AcmeChange {
        email: Some("me@example.com".to_owned()),
        directory: Some("https://example.com/dir".to_owned()),
        roots: Some("a root".to_owned()),
    }
}

fn acme() -> Acme {
    Acme {
        settings: acme_change().applied_to(Default::default()),
        account: Some(AcmeAccount {
            url: "an account".to_owned(),
            key: key(),
        }),
        paused_until: Timestamp(1),
        refilled_at: Timestamp(2),
    }
}

fn certificate() -> Certificate {
    let mut certificate = Certificate::new(CertificateId(6), Source::Acme, "example.com");
    certificate.succeed(Issued {
        chain: "a chain".to_owned(),
        key: key(),
        hosts: vec!["example.com".to_owned()],
        origin: "https://example.com/dir".to_owned(),
        not_before: Timestamp(3),
        not_after: Timestamp(5),
        obtained_at: Timestamp(4),
    });

    certificate.failure = Some(Failure {
        reason: "a reason".to_owned(),
        refusals: 1,
        outages: 2,
        retry_at: Timestamp(6),
        is_rate_limit: true,
    });
    certificate.order = Some(Order {
        url: "an order".to_owned(),
        key: key(),
        challenge: Some(Challenge {
            token: "a token".to_owned(),
            key_authorization: "a proof".to_owned(),
        }),
    });
    certificate
}

fn key() -> SealedKey {
    SealedKey {
        id: FileId(5),
        data: Payload::new(vec![1, 2, 3]),
        sealed_with: [9; 32],
    }
}
