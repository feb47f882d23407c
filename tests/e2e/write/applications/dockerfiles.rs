//! A service follows its Dockerfile: its user, its env files and its health check.
use super::Shop;
use crate::connect::routes::site::{Site, assert_contains};
use crate::support::wait_until;

const DOCKERFILE: &str = r#"FROM node:22
WORKDIR /app
COPY . .
USER node
VOLUME /cache
HEALTHCHECK CMD curl -f -H "Host: shop.example" http://localhost:3000/
CMD ["node", "server.js"]
"#;
const SERVER: &str = r#"const fs = require("fs"), orders = require("os").homedir() + "/.shop/orders";
require("http").createServer((request, response) => {
  response.statusCode = request.url !== "/" || request.headers.host === "shop.example" ? 200 : 400;
  if (request.url === "/order") fs.appendFileSync(orders, "x");
  if (request.url === "/pair") { const file = fs.openSync("/cache/pair", "w"); fs.writeSync(file, "a"); fs.writeSync(file, "b"); }
  if (fs.existsSync("/cache/sick")) response.statusCode = 500;
  response.end(request.url === "/" ? "" : fs.readFileSync(request.url === "/env" ? ".env" : orders));
}).listen(3000);
"#;

#[test]
fn a_service_has_the_home_the_env_file_and_the_health_check_of_its_dockerfile() {
    let Some(site) = Site::start(1) else { return };
    let shop = Shop::empty(site);
    let node = &shop.site.cluster.nodes[0];
    shop.write("Dockerfile", DOCKERFILE);
    shop.write("server.js", SERVER);
    shop.write(".env", "KEY=the-key-of-production\n");
    shop.write(
        "compose.yml",
        "services: {web: {build: ., ports: ['8000:3000'], volumes: ['data:/home/node/.shop'], healthcheck: {interval: 1s}}}\n\
         volumes: {data: }",
    );

    assert_contains(&shop.refused("build -t app ."), "'dockerfile:.env'");
    shop.ok("compose up -d");
    assert_eq!(
        node.http(8000, "/env").unwrap().1,
        "KEY=the-key-of-production\n"
    );
    assert_contains(&shop.refused("run --rm shop-web cat .env"), "No such file");
    node.http(8000, "/order");

    shop.write(".env", "KEY=another-key\n");
    shop.ok("compose up -d");
    assert_eq!(node.http(8000, "/env").unwrap().1, "KEY=another-key\n");
    assert_eq!(node.http(8000, "/order").unwrap().1, "xx");

    node.http(8000, "/pair");
    assert_eq!(shop.ok("compose exec web cat /cache/pair"), "ab");

    let key = shop.ok("compose exec web cat /proc/sys/kernel/random/uuid");
    assert_eq!((key.len(), &key[13..15]), (37, "-4"), "{key}");

    let editing = shop.refused("compose exec web sh -c 'sed -i s/KEY/A/ .env; true'");
    assert_contains(&editing, "a script cannot change");

    // Nothing would replace the task, so it stays while it is unhealthy.
    let task = node.running("shop_web")[0]["id"].clone();
    shop.ok("compose exec web touch /cache/sick");
    wait_until("unhealthy", || {
        node.running("shop_web")[0]["health"] == "unhealthy"
    });
    shop.ok("compose exec web rm /cache/sick");
    wait_until("an answer", || {
        matches!(node.http(8000, "/env"), Some((200, _)))
    });
    assert_eq!(node.running("shop_web")[0]["id"], task);

    // The volume for `VOLUME` belongs to the service, and to its project.
    shop.ok("compose exec web touch /cache/of-service");
    shop.ok("compose run --rm web test ! -e /cache/of-service");
    let count = || shop.ok("volume ls -q").matches("shop_").count();
    assert_eq!(count(), 2);
    shop.ok("compose down -v");
    assert_eq!(count(), 0);

    // Here, the node creates the volume.
    shop.write(
        "compose.yml",
        "services: {web: {image: shop-web, volumes: [/own], healthcheck: {disable: true}, x-minicloud: {share_volumes: true}}}",
    );
    shop.ok("compose up -d");
    shop.ok("compose exec web touch /own/of-service");
    shop.ok("compose run --rm web test ! -e /own/of-service");
    assert_eq!(count(), 2);
    shop.ok("compose down -v");
    assert_eq!(count(), 0);
    // The volume of the first `run --rm` is gone too.
    assert!(!shop.ok("volume ls -q").contains("-cache"));

    shop.write(
        "compose.yml",
        "services: {web: {build: ., volumes: ['web-cache:/other']}}\nvolumes: {web-cache: }",
    );
    assert_contains(
        &shop.refused("compose up -d"),
        "mount a named volume at /cache",
    );
}
