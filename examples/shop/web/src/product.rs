//! Gets the products from the API. The request uses its public name, but does not leave the cluster.
use serde_json::Value;
use shop_common::Result;

pub struct Product {
    pub id: String,
    pub name: String,
    pub taste: String,
    pub colour: String,
    pub cents: u64,
}

pub fn all() -> Result<Vec<Product>> {
    let body = shop_common::get(&format!("{}/products", std::env::var("API_URL")?))?;
    let values: Vec<Value> = serde_json::from_slice(body.as_bytes())?;
    let products: Option<_> = values.iter().map(parse).collect();
    Ok(products.ok_or("the API sent an invalid product")?)
}

fn parse(value: &Value) -> Option<Product> {
    let text = |key: &str| value[key].as_str().map(str::to_owned);
    Some(Product {
        id: text("id")?,
        name: text("name")?,
        taste: text("taste")?,
        colour: text("colour")?,
        cents: value["cents"].as_u64()?,
    })
}
