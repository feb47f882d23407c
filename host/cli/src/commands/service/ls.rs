//! `service ls`: lists the services.
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::ServiceSummary;

use crate::format::list::{ListFlags, Listed};
use crate::format::render::service::{mode, ports_and_routes, replicas};

#[derive(Args, Debug)]
pub(crate) struct Ls {
    #[command(flatten)]
    listing: ListFlags,
}

impl Ls {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        self.listing.print(client.services().await?)
    }
}

impl Listed for ServiceSummary {
    const COLUMNS: &'static [&'static str] = &["ID", "NAME", "MODE", "REPLICAS", "IMAGE", "PORTS"];
    const FILTERS: &'static [&'static str] = &["id", "name", "mode"];

    fn cells(&self) -> Vec<String> {
        vec![
            self.id.to_string(),
            self.name.clone(),
            mode(self.mode).to_owned(),
            replicas(self),
            self.image.clone(),
            ports_and_routes(self),
        ]
    }

    fn handle(&self) -> String {
        self.id.to_string()
    }

    fn fits(&self, key: &str, value: &str) -> bool {
        match key {
            "id" => self.id.to_string().starts_with(value),
            "name" => self.name.starts_with(value),
            _ => mode(self.mode) == value || mode(self.mode).replace(' ', "-") == value,
        }
    }
}

#[cfg(test)]
mod tests {
    use minicloud_client::types::{JobCount, Mode};
    use minicloud_core::id::ServiceId;
    use minicloud_core::spec::PublishedPort;

    use super::*;
    use crate::format::render::table;

    #[test]
    fn the_table_is_like_that_of_docker() {
        let port: PublishedPort =
            serde_json::from_str(r#"{"published": 8001, "target": 80}"#).unwrap();
        let rng = ServiceSummary {
            id: ServiceId(1),
            name: "rng".into(),
            mode: Mode::Replicated,
            replicas_running: 2,
            replicas_desired: 3,
            job: None,
            image: "rng".into(),
            ports: vec![port],
            labels: Default::default(),
            routes: Vec::new(),
            weight: None,
            autoscale: None,
            schedule: None,
        };
        let agent = ServiceSummary {
            id: ServiceId(36),
            name: "agent".into(),
            mode: Mode::Global,
            ports: Vec::new(),
            ..rng.clone()
        };
        let batch = ServiceSummary {
            id: ServiceId(37),
            name: "batch".into(),
            mode: Mode::ReplicatedJob,
            replicas_desired: 2,
            job: Some(JobCount {
                completed: 3,
                total: 5,
            }),
            ..agent.clone()
        };

        let expected = "\
ID             NAME    MODE             REPLICAS              IMAGE   PORTS
000000000001   rng     replicated       2/3                   rng     *:8001->80/tcp
000000000010   agent   global           2/3                   rng
000000000011   batch   replicated job   2/2 (3/5 completed)   rng";
        assert_eq!(
            table(
                ServiceSummary::COLUMNS,
                vec![rng.cells(), agent.cells(), batch.cells()]
            ),
            expected
        );

        assert!(rng.fits("name", "rn") && !rng.fits("name", "ng") && agent.fits("mode", "global"));
        assert!(batch.fits("mode", "replicated-job") && !batch.fits("mode", "replicated"));
    }
}
