//! pm2, supervisord and Puma: their tables of keys, their signals and their restarts.
use std::collections::BTreeSet;

use minicloud_keys::{Table, Verdict};

use super::{Shop, in_repository};
use crate::connect::routes::site::{Site, assert_contains};
use crate::support::programs::installed;
use crate::support::wait_until;

/// Fails unless the table has decided about each key.
fn assert_complete(table: &str, keys: &str) {
    let text = std::fs::read_to_string(in_repository(table)).unwrap();
    let (table, keys) = (
        Table::new("tool", text.leak()),
        BTreeSet::from_iter(keys.split_whitespace()),
    );
    assert!(keys.len() > 30, "{keys:?}");

    let unknown = Vec::from_iter(
        keys.into_iter()
            .filter(|it| table.verdict(it) == Verdict::Unknown),
    );
    assert_eq!(unknown, [""; 0]);
}

#[test]
#[ignore = "installs pm2, supervisord and Puma; cargo xtask test --full runs it"]
fn the_tables_have_each_key_of_the_real_tools() {
    let Some(site) = Site::start(1).filter(|_| installed(&["python3", "puma"])) else {
        return;
    };
    let shop = Shop::empty(site);

    shop.write("package.json", "{}");
    shop.shell("npm install --silent --ignore-scripts pm2@7.1.5");
    let of_pm2 = shop.shell(
        r#"cd node_modules/pm2/lib
        node -p 'Object.entries(require("./API/schema.json")).flatMap(([key, it]) => [key, it.alias ?? []].flat()).join(" ")' | sed 's/\^env_[^ ]*//'
        { sed -n '/^commander.version/,/usage(/p' binaries/CLI.js; cat binaries/Runtime4Docker.js; } |
            grep -oE "option\('[^'<[]*" | cut -c9-"#,
    );
    assert_complete("adapters/javascript/node/pm2.keys", &of_pm2);

    shop.shell("python3 -m venv tools; tools/bin/pip install --quiet supervisor==4.3.0");
    let of_supervisord = shop.shell(
        r#"tools/bin/python -c 'from supervisor.confecho import main; main()' | sed 's/^;//' |
            sed -n '/^\[supervisord\]/,/^$/p; /^\[program:/,/^$/p; /^\[/p' | grep -oE '^\[?[a-z_]+' | tr -d '['"#,
    );
    assert_complete("host/shell/src/commands/supervisord.keys", &of_supervisord);

    let of_puma = shop.shell(
        r#"ruby -rpuma -rpuma/configuration -e 'puts Puma::DSL.public_instance_methods(false).grep_v(/\A_/)'
        puma --help | sed 's/\[no-\]//' | cut -c1-36 | grep -oE ' --?[a-zA-Z][a-z-]*'"#,
    );
    assert_complete(
        "adapters/ruby/runtime/minicloud/programs/puma.keys",
        &of_puma,
    );
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn pm2_stops_with_sigint_and_supervisord_restarts_a_worker() {
    let Some(site) = Site::start(1) else { return };
    let shop = Shop::empty(site);
    shop.write("package.json", r#"{"scripts": {"start": "node stay.js"}}"#);
    shop.write(
        "stay.js",
        "process.on('SIGINT', () => (console.log('saved by', process.env.NODE_APP_INSTANCE), process.exit()));
         setInterval(() => {}, 1000);",
    );
    shop.write(
        "crash.js",
        "const fs = require('fs');
         fs.appendFileSync('starts', 'x');
         console.log('start', fs.statSync('starts').size);
         process.exit(1);",
    );
    shop.write(
        "supervisord.conf",
        "[supervisord]\nnodaemon=true\n[program:stay]\ncommand=node -e 'setTimeout(() => {}, 60000)'\n\
         [program:crash]\ncommand=node crash.js\nautorestart=true",
    );
    shop.ok("build -t app .");

    let printed = shop.refused("run --rm app supervisord");
    assert_contains(&printed, "start 4");
    assert_contains(&printed, "keeps ending, so the task fails");

    shop.ok("service create --name worker app pm2-runtime start stay.js -i max");
    shop.ok("service update --force worker");
    wait_until("the worker saves", || {
        shop.ok("service logs worker").contains("saved by 0")
    });
}
