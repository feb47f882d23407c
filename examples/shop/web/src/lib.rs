//! The page of the shop. The products come from the API, and the cart of each visitor is in Redis.
#![cfg(target_family = "wasm")]

mod page;
mod product;
mod session;

use shop_common::{Response, Result};
use wasip2::http::types::{IncomingRequest, Method, ResponseOutparam};

use session::Session;

const STYLE: &str = include_str!("../static/shop.css");
const SCRIPT: &str = include_str!("../static/shop.js");

struct Web;
wasip2::http::proxy::export!(Web);

impl wasip2::exports::http::incoming_handler::Guest for Web {
    fn handle(request: IncomingRequest, out: ResponseOutparam) {
        let response = answer(&request).unwrap_or_else(|error| {
            eprintln!("cannot answer: {error}");
            Response::new(503, "text/plain", "The shop is closed. Try again later.\n")
        });
        response.send(out);
    }
}

fn answer(request: &IncomingRequest) -> Result<Response> {
    let target = request.path_with_query().unwrap_or_default();
    let path = target.split('?').next().unwrap_or_default();
    let segments: Vec<&str> = path.split('/').skip(1).collect();

    match (request.method(), &segments[..]) {
        (Method::Get | Method::Head, [""]) => show(&Session::of(request)?),
        (Method::Get | Method::Head, ["shop.css"]) => Ok(Response::new(200, "text/css", STYLE)),
        (Method::Get | Method::Head, ["shop.js"]) => {
            Ok(Response::new(200, "text/javascript", SCRIPT))
        }
        (Method::Post, ["cart", id, "add"]) => change_cart(Session::of(request)?, id, 1),
        (Method::Post, ["cart", id, "remove"]) => change_cart(Session::of(request)?, id, -1),
        _ => Ok(Response::new(404, "text/plain", "No such page.\n")),
    }
}

fn show(session: &Session) -> Result<Response> {
    let html = page::render(&product::all()?, &session.cart);
    Ok(Response::new(200, "text/html", html).with_header("cache-control", "no-store"))
}

fn change_cart(mut session: Session, id: &str, difference: i8) -> Result<Response> {
    if !product::all()?.iter().any(|product| product.id == id) {
        return Ok(Response::new(404, "text/plain", "No such product.\n"));
    }

    let count = session.cart.entry(id.to_owned()).or_default();
    *count = count.saturating_add_signed(difference);
    let text = format!("Your cart has {count} x {id}.\n");
    session.save()?;

    Ok(Response::new(303, "text/plain", text)
        .with_header("location", "/")
        .with_header("set-cookie", &session.cookie()))
}
