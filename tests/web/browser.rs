//! Controls a headless Chromium through ChromeDriver, for the tests of web pages.
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use fantoccini::wd::{Capabilities, WebDriverCompatibleCommand};
use fantoccini::{Client, ClientBuilder, Locator};
use serde_json::{Value, json};

use crate::support::TIMEOUT;

/// A running ChromeDriver. It is killed when dropped.
pub(crate) struct Driver {
    process: Child,
    address: String,
    profile: PathBuf,
}

impl Driver {
    /// Starts ChromeDriver on a free port. The browser keeps its data in `home`.
    pub(crate) fn start(home: &Path) -> Driver {
        let mut process = Command::new("chromedriver")
            .arg("--port=0")
            .env("HOME", home)
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();

        let mut lines = BufReader::new(process.stdout.take().unwrap())
            .lines()
            .map_while(Result::ok);
        let line = lines
            .find(|line| line.contains("started successfully on port "))
            .expect("ChromeDriver prints its port");
        let (_, port) = line.rsplit_once(' ').unwrap();
        let port = port.trim_end_matches('.');
        // Its output must be read, or it blocks once the pipe is full.
        std::thread::spawn(move || lines.for_each(drop));

        Driver {
            process,
            address: format!("http://127.0.0.1:{port}"),
            profile: home.join("profile"),
        }
    }

    /// Opens a browser with these additional arguments.
    pub(crate) async fn open_browser(&self, additional: &[&str]) -> Client {
        let arguments = [
            "--headless",
            "--no-sandbox",
            "--disable-gpu",
            "--disable-quic",
            "--no-first-run",
            "--disable-background-networking",
            "--disable-component-update",
            "--disable-sync",
            "--window-size=1280,960",
            &format!("--user-data-dir={}", self.profile.display()),
        ];
        let arguments = [&arguments, additional].concat();

        let mut capabilities = Capabilities::new();
        capabilities.insert(
            "goog:chromeOptions".to_owned(),
            json!({ "args": arguments }),
        );
        capabilities.insert(
            "goog:loggingPrefs".to_owned(),
            json!({ "browser": "ALL", "performance": "ALL" }),
        );

        ClientBuilder::new(hyper_util::client::legacy::connect::HttpConnector::new())
            .capabilities(capabilities)
            .connect(&self.address)
            .await
            .unwrap()
    }
}

impl Drop for Driver {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// The command of ChromeDriver that reads a log. WebDriver itself has no such command.
#[derive(Debug)]
struct ReadLog {
    kind: &'static str,
}

impl WebDriverCompatibleCommand for ReadLog {
    fn endpoint(
        &self,
        base: &url::Url,
        session: Option<&str>,
    ) -> Result<url::Url, url::ParseError> {
        base.join(&format!("session/{}/se/log", session.unwrap_or_default()))
    }

    fn method_and_body(&self, _: &url::Url) -> (http::Method, Option<String>) {
        (
            http::Method::POST,
            Some(json!({ "type": self.kind }).to_string()),
        )
    }
}

/// The entries of the log `browser` or `performance`.
pub(crate) async fn read_log(browser: &Client, kind: &'static str) -> Vec<Value> {
    match browser.issue_cmd(ReadLog { kind }).await.unwrap() {
        Value::Array(entries) => entries,
        other => panic!("a log is an array, not {other}"),
    }
}

/// The text of an element. Waits until the page has it.
pub(crate) async fn text_of(browser: &Client, selector: &str) -> String {
    browser
        .wait()
        .at_most(TIMEOUT)
        .for_element(Locator::Css(selector))
        .await
        .unwrap()
        .text()
        .await
        .unwrap()
}
