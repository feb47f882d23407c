//! Fills the templates in `static` with the products and the cart.
use crate::product::Product;
use crate::session::Cart;

pub fn render(products: &[Product], cart: &Cart) -> String {
    let mut lines = String::new();
    let mut cents = 0;
    for product in products {
        if let Some(&count @ 1..) = cart.get(&product.id) {
            lines += &cart_line(product, count.into());
            cents += product.cents * u64::from(count);
        }
    }

    format!(
        include_str!("../static/index.html"),
        products = products.iter().map(card).collect::<String>(),
        lines = lines,
        cents = cents,
        total = euros(cents),
        task = escape(&std::env::var("HOSTNAME").unwrap_or_default()),
    )
}

fn card(product: &Product) -> String {
    format!(
        include_str!("../static/product.html"),
        id = escape(&product.id),
        name = escape(&product.name),
        taste = escape(&product.taste),
        colour = escape(&product.colour),
        price = euros(product.cents),
    )
}

fn cart_line(product: &Product, count: u64) -> String {
    format!(
        include_str!("../static/line.html"),
        id = escape(&product.id),
        name = escape(&product.name),
        count = count,
        price = euros(product.cents * count),
    )
}

fn euros(cents: u64) -> String {
    format!("€{}.{:02}", cents / 100, cents % 100)
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('"', "&quot;")
}
