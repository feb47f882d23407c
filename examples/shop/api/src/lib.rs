//! The API of the shop: `/api/products`, `/api/products/ID` and `/api/rates`.
#![cfg(target_family = "wasm")]

use serde_json::{Value, json};
use shop_common::{Response, Result, store};
use wasip2::http::types::{IncomingRequest, Method, ResponseOutparam};

struct Api;
wasip2::http::proxy::export!(Api);

impl wasip2::exports::http::incoming_handler::Guest for Api {
    fn handle(request: IncomingRequest, out: ResponseOutparam) {
        if !matches!(request.method(), Method::Get | Method::Head) {
            let response = Response::new(405, "text/plain", "This API is read-only.\n");
            return response.with_header("allow", "GET, HEAD").send(out);
        }

        let target = request.path_with_query().unwrap_or_default();
        let path = target.split('?').next().unwrap_or_default();

        let (status, body) = match find(path) {
            Ok(Some(value)) => (200, value),
            Ok(None) => (404, json!({"error": "not found"})),
            Err(error) => {
                eprintln!("{path}: {error}");
                (503, json!({"error": "not available; try again later"}))
            }
        };
        Response::new(status, "application/json", format!("{body}\n")).send(out);
    }
}

/// The node does not remove the path of the route, so all paths start with `/api`.
fn find(path: &str) -> Result<Option<Value>> {
    let segments: Vec<&str> = path.split('/').skip(1).collect();
    Ok(match segments[..] {
        ["api", "products"] => Some(products()?.into()),
        ["api", "products", id] => products()?.into_iter().find(|product| product["id"] == id),
        ["api", "rates"] => Some(rates()?),
        _ => None,
    })
}

fn products() -> Result<Vec<Value>> {
    let stored = store::open("catalogue")?.get("products")?;
    Ok(serde_json::from_slice(
        &stored.ok_or("the job 'seed' has not run")?,
    )?)
}

/// Asks a service outside the cluster for the value of one euro.
fn rates() -> Result<Value> {
    let body = shop_common::get(&std::env::var("RATES_URL")?)?;
    let answer: Value = serde_json::from_slice(body.as_bytes())?;
    let dollars = answer["rates"]["USD"].as_f64().ok_or("no rate for USD")?;
    Ok(json!({"USD": dollars}))
}
