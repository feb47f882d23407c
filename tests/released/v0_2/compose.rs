//! Reads a compose file from memory.
use std::io;
use std::path::Path;

use minicloud_compose::model::ConditionWord;
use minicloud_compose::{Files, Flavour, Loaded, Request, Source, Wanted, load, translate};

const FILE: &str = "
services:
  web:
    image: shop:${TAG:-latest}
    command: --port 80
    ports: ['8080:80']
    depends_on: [db]
  db:
    image: redis
    volumes: ['data:/data']
volumes:
  data:
";

struct OneFile(&'static str);

impl Files for OneFile {
    fn read(&self, path: &Path) -> io::Result<String> {
        if self.is_file(path) {
            Ok(self.0.to_owned())
        } else {
            Err(io::ErrorKind::NotFound.into())
        }
    }

    fn is_file(&self, path: &Path) -> bool {
        path == Path::new("/shop/compose.yml")
    }

    fn is_folder(&self, path: &Path) -> bool {
        path == Path::new("/shop")
    }
}

fn loaded(text: &'static str) -> minicloud_compose::Result<Loaded> {
    let request = Request {
        folder: "/shop".into(),
        files: vec!["/shop/compose.yml".into()],
        env: [("TAG".to_owned(), "v1".to_owned())].into(),
        ..Request::default()
    };
    load(&request, &OneFile(text))
}

#[test]
fn a_file_becomes_a_project() {
    let loaded = loaded(FILE).unwrap();
    let project = translate(
        &loaded,
        Flavour::Compose,
        &Wanted::default(),
        &OneFile(FILE),
    )
    .unwrap();
    assert_eq!(project.name, "shop");
    assert_eq!(project.volumes[0].name, "shop_data");

    let web = project
        .services
        .iter()
        .find(|service| service.key == "web")
        .unwrap();
    assert_eq!(web.source, Source::Image("shop:v1".to_owned()));
    assert_eq!(web.args, ["--port", "80"]);
    assert_eq!(web.ports[0].target, 80);
    assert_eq!(web.needs.len(), 1);
}

#[test]
fn the_model_has_the_conditions_of_compose() {
    let condition = serde_json::from_str(r#""service_healthy""#).unwrap();
    assert!(matches!(condition, ConditionWord::ServiceHealthy));
}

#[test]
fn an_error_names_the_file_and_the_line() {
    let error = loaded("services:\n  web:\n    imag: shop\n").unwrap_err();
    assert!(error.to_string().contains("compose.yml:3"), "{error}");
}
