//! Parses the target of a health check: `/PATH` or `:PORT/PATH`.
use minicloud_core::spec::HealthProbe;

use super::port_number;

/// Parses a path that the task serves on its HTTP port or on another port.
pub(crate) fn health_http(text: &str) -> Result<HealthProbe, String> {
    let invalid = || format!("invalid path '{text}': use for example /healthz or :8080/healthz");
    if text.starts_with('/') {
        return Ok(HealthProbe::Http {
            path: text.to_owned(),
            port: None,
            headers: Default::default(),
        });
    }

    let rest = text.strip_prefix(':').ok_or_else(invalid)?;
    let (port, path) = rest.split_once('/').ok_or_else(invalid)?;
    Ok(HealthProbe::Http {
        path: format!("/{path}"),
        port: Some(port_number(port)?),
        headers: Default::default(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_may_have_a_port() {
        assert_eq!(
            health_http("/a?b=c"),
            Ok(HealthProbe::Http {
                path: "/a?b=c".into(),
                port: None,
                headers: Default::default(),
            })
        );
        assert_eq!(
            health_http(":81/a/b"),
            Ok(HealthProbe::Http {
                path: "/a/b".into(),
                port: Some(81),
                headers: Default::default(),
            })
        );
        for invalid in ["healthz", ":81", ":0/a", ":x/a", "http://localhost/a", ""] {
            assert!(
                health_http(invalid).unwrap_err().contains("for example"),
                "{invalid}"
            );
        }
    }
}
