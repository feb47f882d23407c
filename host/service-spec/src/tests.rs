//! Tests for the specs that requests create and change.
use minicloud_client::image::ImageDefaults;
use minicloud_client::types::{CreateService, Mode, UpdateService};
use minicloud_core::spec::{Digest, Image, Mount, MountKind, PublishedPort, ServiceChange};
use minicloud_core::state::Service;

use super::*;

fn image() -> Image {
    Image {
        name: "./build/My App.wasm".into(),
        digest: Digest([1; 32]),
    }
}

pub(super) fn created(request: CreateService) -> Result<ServiceSpec, SpecError> {
    create(
        &ClusterState::default(),
        request,
        image(),
        ImageDefaults {
            concurrency: Some(4),
            ..Default::default()
        },
    )
}

fn service(spec: ServiceSpec) -> Service {
    serde_json::from_value(serde_json::json!({
        "id": "000000000001", "spec": spec, "template_version": 1, "created_at": 0, "updated_at": 0, "version": 1,
    }))
    .unwrap()
}

#[test]
fn a_service_gets_a_name_and_the_defaults_of_its_image() {
    let spec = created(CreateService::default()).unwrap();
    assert_eq!(spec.name, "my-app");
    assert_eq!(spec.mode, ServiceMode::Replicated { replicas: 1 });
    assert_eq!(spec.task.concurrency, Some(4));
    assert_eq!(
        created(CreateService {
            change: ServiceChange {
                concurrency: Some(1),
                ..ServiceChange::default()
            },
            ..Default::default()
        })
        .unwrap()
        .task
        .concurrency,
        Some(1)
    );
}

#[test]
fn the_request_takes_precedence_over_the_defaults_of_the_image() {
    let defaults = || ImageDefaults {
        args: vec!["--all".into()],
        env: [
            ("A".to_owned(), "1".to_owned()),
            ("B".to_owned(), "1".to_owned()),
        ]
        .into(),
        http_port: Some(5000),
        volumes: vec!["/data".into(), "/var/log/".into()],
        ..Default::default()
    };
    let template = |request| {
        create(&ClusterState::default(), request, image(), defaults())
            .unwrap()
            .task
    };

    let from_defaults = template(CreateService {
        name: Some("hub".into()),
        ..Default::default()
    });
    assert_eq!(
        (from_defaults.args, from_defaults.http_port),
        (vec!["--all".to_owned()], 5000)
    );

    let volumes: Vec<_> = from_defaults
        .mounts
        .iter()
        .map(|mount| (mount.source.as_str(), mount.target.as_str()))
        .collect();
    assert_eq!(
        volumes,
        [("hub-data", "/data"), ("hub-var-log", "/var/log/")]
    );

    let from_request = template(CreateService {
        args: vec!["--one".into()],
        env: [("B".to_owned(), "2".to_owned())].into(),
        mounts: vec![Mount {
            kind: MountKind::Volume,
            source: "mine".into(),
            target: "/data".into(),
            read_only: true,
            size_bytes: None,
            copies: None,
        }],
        change: ServiceChange {
            http_port: Some(80),
            ..ServiceChange::default()
        },
        ..Default::default()
    });
    assert_eq!(
        (
            from_request.args,
            from_request.http_port,
            from_request.env["A"].as_str(),
            from_request.env["B"].as_str()
        ),
        (vec!["--one".to_owned()], 80, "1", "2")
    );
    assert_eq!(
        (
            from_request.mounts.len(),
            from_request.mounts[0].source.as_str()
        ),
        (2, "mine")
    );
}

#[test]
fn the_health_check_of_an_image_is_for_services_that_have_not_turned_it_off() {
    let check = minicloud_core::spec::HealthCheck::new(minicloud_core::spec::HealthProbe::Tcp {
        port: 8000,
    });
    let defaults = ImageDefaults {
        health: Some(check.clone()),
        ..ImageDefaults::default()
    };

    for (request, expected) in [
        (r#"{"image": "web"}"#, Some(check)),
        (r#"{"image": "web", "health": {"off": true}}"#, None),
        (r#"{"image": "web", "mode": "replicated-job"}"#, None),
    ] {
        let parsed = serde_json::from_str(request).unwrap();
        let spec = create(&ClusterState::default(), parsed, image(), defaults.clone()).unwrap();
        let warning = health_warning(&spec, defaults.clone());
        assert_eq!(warning.is_some(), request.contains("off"));
        let task = spec.task;
        assert_eq!((task.health, task.env.len()), (expected, 0), "{request}");
    }
}

#[test]
fn the_error_for_a_missing_network_says_how_to_create_it() {
    let error = created(CreateService {
        networks: vec!["blue".into()],
        ..Default::default()
    })
    .unwrap_err();
    assert_eq!(
        error,
        SpecError::not_found(
            "no such network: blue; create it with 'minicloud network create blue'"
        )
    );
}

#[test]
fn an_update_changes_only_the_given_fields() {
    let ports = vec![PublishedPort {
        published: 8000,
        target: 80,
        ..serde_json::from_str(r#"{"target":80}"#).unwrap()
    }];
    let env = [
        ("A".to_owned(), "1".to_owned()),
        ("B".to_owned(), "2".to_owned()),
    ]
    .into();
    let before = service(
        created(CreateService {
            ports,
            env,
            replicas: Some(3),
            ..Default::default()
        })
        .unwrap(),
    );
    let update = |request: &UpdateService| update(&ClusterState::default(), &before, request, None);

    assert_eq!(update(&UpdateService::default()).unwrap(), *before.spec);

    let request = UpdateService {
        env_rm: vec!["A".into()],
        env_add: [("C".to_owned(), "3".to_owned())].into(),
        ports_rm: vec![80],
        replicas: Some(5),
        force: true,
        ..Default::default()
    };
    let after = update(&request).unwrap();
    assert_eq!(after.task.env.keys().collect::<Vec<_>>(), ["B", "C"]);
    assert_eq!(
        (after.ports.len(), after.mode, after.task.force_update),
        (0, ServiceMode::Replicated { replicas: 5 }, 1)
    );
    assert_eq!(
        update(&UpdateService {
            mode: Some(Mode::Global),
            ..Default::default()
        })
        .unwrap()
        .mode,
        ServiceMode::Global
    );

    for invalid in [
        UpdateService {
            env_rm: vec!["Z".into()],
            ..Default::default()
        },
        UpdateService {
            ports_rm: vec![81],
            ..Default::default()
        },
        UpdateService {
            mounts_rm: vec!["/data".into()],
            ..Default::default()
        },
        UpdateService {
            constraints_add: vec!["nonsense".into()],
            ..Default::default()
        },
        UpdateService {
            mode: Some(Mode::Global),
            replicas: Some(2),
            ..Default::default()
        },
        UpdateService {
            max_concurrent: Some(2),
            ..Default::default()
        },
    ] {
        assert!(update(&invalid).is_err(), "{invalid:?}");
    }
}

#[test]
fn only_new_settings_wait_for_the_upgrade_of_all_nodes() {
    let request = r#"{"image": "web", "settings": {"hosts_add": ["db:192.0.2.7"]}}"#;
    let mut spec = created(serde_json::from_str(request).unwrap()).unwrap();
    assert_eq!(check_version(&ClusterState::default(), &spec), Ok(()));

    spec.task.settings.no_logs = true;
    assert_eq!(
        check_version(&ClusterState::default(), &spec),
        Err(SpecError::conflict(
            "the setting 'no_logs' needs version 0.6 on all nodes; upgrade them first"
        ))
    );
}

#[test]
fn a_setting_of_a_later_version_is_rejected() {
    let request = r#"{"settings": {"later": 1}}"#;
    assert!(serde_json::from_str::<UpdateService>(request).is_err());
}

#[test]
fn only_an_update_restores_defaults_with_empty_values() {
    let request = |hostname: &str, concurrency| CreateService {
        change: ServiceChange {
            hostname: Some(hostname.into()),
            concurrency: Some(concurrency),
            ..ServiceChange::default()
        },
        ..Default::default()
    };
    assert!(created(request("", 1)).unwrap().check().is_err());
    assert!(created(request("web", 0)).unwrap().check().is_err());

    let before = service(created(request("web", 1)).unwrap());
    let empty = UpdateService {
        change: request("", 0).change,
        ..UpdateService::default()
    };
    let after = update(&ClusterState::default(), &before, &empty, None).unwrap();
    assert_eq!((after.task.hostname, after.task.concurrency), (None, None));
}
