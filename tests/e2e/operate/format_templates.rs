//! Every command with `--format` accepts Docker's templates.
use crate::support::programs::Background;
use crate::support::{Cluster, Node, quote, wait_until};

#[track_caller]
fn check(node: &Node, cases: &[(&str, &str, &str)]) {
    for (command, template, expected) in cases {
        let printed = node.ok(&format!("{command} --format {}", quote(template)));
        assert_eq!(printed, format!("{expected}\n"), "{command}: {template}");
    }
}

#[test]
fn services_and_their_resources_have_the_fields_of_docker() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let content = cluster.folder().join("content");
    std::fs::write(&content, "blue").unwrap();

    node.ok("network create --subnet 10.9.0.0/24 --label zone=a back");
    node.ok("volume create --label keep=yes data");
    node.ok(&format!(
        "config create -l stage=two colour {}",
        quote(&content)
    ));
    node.ok(&format!("secret create password {}", quote(&content)));
    let created = node.ok(
        "service create -q --name shop_web --network back --publish 8000:80 -e A=1 -e B=2 \
         --label com.docker.stack.namespace=shop --label com.docker.compose.project=shop \
         --label com.docker.compose.service=web --secret password --limit-memory 64m \
         --mount source=data,target=/data --update-delay 90s rng",
    );
    let id = created.lines().next().unwrap();
    assert_eq!(
        node.ok("service inspect -f {{.ID}} shop_web"),
        format!("{id}\n")
    );

    let inspect = "service inspect shop_web";
    #[rustfmt::skip]
    check(node, &[
        ("service ls", "{{.Name}} {{.Mode}} {{.Replicas}} {{.Ports}}", "shop_web replicated 1/1 *:8000->80/tcp"),
        ("service ls -q", "{{.Image}}", "rng"),
        ("service ps shop_web", r"table {{.Name}}\t{{.DesiredState}}", "NAME         DESIRED STATE\nshop_web.1   Running"),
        ("node ps", "{{.Name}} {{.Node}}", "shop_web.1 node1"),
        ("stack ls", "{{.Name}} {{.Services}}", "shop 1"),
        ("stack ps shop", "{{.Image}}", "rng"),
        ("stack services shop", "{{.ID}}", id),
        ("compose -p shop ps", "{{.Name}} {{.Service}} {{.State}} {{.ExitCode}}", "web-1 web running 0"),
        ("compose -p shop ps", "{{range .Publishers}}{{.PublishedPort}}{{end}}", "8000"),
        (inspect, "{{.Spec.Name}} {{.Spec.Mode.Replicated.Replicas}} {{.UpdateStatus}}", "shop_web 1 <nil>"),
        (inspect, "{{with .Spec.TaskTemplate.ContainerSpec}}{{.Image}} {{.Env}}{{end}}", "rng [A=1 B=2]"),
        (inspect, "{{range .Spec.TaskTemplate.ContainerSpec.Secrets}}{{.SecretName}}{{end}}", "password"),
        (inspect, "{{.Spec.TaskTemplate.Resources.Limits.MemoryBytes}}", "67108864"),
        (inspect, "{{.Spec.UpdateConfig.Delay}} {{.Spec.UpdateConfig.Order}}", "1m30s stop-first"),
        (inspect, "{{(index .Endpoint.Ports 0).PublishedPort}}", "8000"),
        (inspect, r#"{{range .Endpoint.VirtualIPs}}{{if eq (truncate .Addr 7) "10.9.0."}}{{index (split .Addr "/") 1}}{{end}}{{end}}"#, "24"),
        ("network ls -f name=back", r#"{{.Name}} {{.Scope}} {{.Label "zone"}} {{truncate .CreatedAt 2}}"#, "back swarm a 20"),
        ("network inspect back", "{{(index .IPAM.Config 0).Subnet}} {{eq .Id .ID}}", "10.9.0.0/24 true"),
        ("volume ls", "{{.Name}} {{.Labels}}", "data keep=yes"),
        ("secret ls", "{{.Name}}", "password"),
        ("config ls", r#"{{.Label "stage"}}"#, "two"),
        ("config inspect colour", r#"{{printf "%s" .Spec.Data}} {{json .Spec.Data}}"#, r#"blue "Ymx1ZQ==""#),
        ("images -f reference=hasher", "{{.Repository}}:{{.Tag}}", "hasher:latest"),
        ("image inspect rng", "{{.RepoTags}} {{.Architecture}}", "[rng:latest] wasm"),
        ("stats --no-stream", r#"{{.Name}} {{index (split .MemUsage " / ") 1}}"#, "shop_web.1 64MiB"),
        ("top", "{{.Hostname}} {{.Tasks}}", "node1 1"),
        ("events --since 1h --until 0s -f type=service -f event=created", "{{.Type}} {{.Actor.Attributes.name}}", "service shop_web"),
    ]);

    let folder = node.ok("volume inspect -f {{.Mountpoint}} data");
    assert!(std::path::Path::new(folder.trim_end()).is_dir(), "{folder}");

    let stats = Background::start(node.command("stats --format {{.Name}}"));
    stats.line_with("shop_web.1");
    stats.line_with("shop_web.1");

    // The objects that exist are printed, and the command fails for the others.
    let partly = node.cli("service inspect -f {{.Spec.Name}} missing shop_web");
    assert_eq!(partly.stdout, b"shop_web\n");
    assert!(!partly.status.success());
}

#[test]
fn the_cluster_has_the_fields_of_docker() {
    let mut without_node = Cluster::empty();
    let state = "{{.Swarm.LocalNodeState}} {{.Swarm.ControlAvailable}}";
    let version = env!("CARGO_PKG_VERSION");
    let machine = without_node.add_node();
    check(machine, &[("info", state, "inactive false")]);
    check(machine, &[("version", "{{.Client.Version}}", version)]);
    let refusal = machine.refused("version -f {{.Server.Version}}");
    assert!(refusal.contains("no node is running"), "{refusal}");

    let cluster = Cluster::with_workers(1);
    let (manager, worker) = (&cluster.nodes[0], &cluster.nodes[1]);
    manager.ok("node update --label-add disk=ssd node2");
    wait_until("the worker is ready", || manager.sees("node2", "ready"));

    let worker_ip = worker.ip.to_string();
    #[rustfmt::skip]
    check(manager, &[
        ("info", state, "active true"),
        ("info", "{{.Name}} {{.Swarm.Nodes}} {{.Swarm.Managers}} {{gt .NCPU 0}}", "node1 2 1 true"),
        ("version", "{{.Server.Version}}", version),
        ("node ls", "{{.Hostname}} {{.Self}} {{.Status}} {{.ManagerStatus}}", "node1 true Ready Leader\nnode2 false Ready "),
        ("node ls -f role=worker", "{{.EngineVersion}}", version),
        ("node inspect node2", "{{.Status.Addr}}", &worker_ip),
        ("node inspect node1 node2", "{{.Spec.Role}} {{.Spec.Labels}}", "manager map[]\nworker map[disk:ssd]"),
        ("node inspect self", "{{ .ManagerStatus.Leader }}", "true"),
        ("cert ls -f name=none", r"table {{.Name}}\t{{.NotAfter}}", "NAME      EXPIRES"),
    ]);
    check(worker, &[("info", state, "active false")]);
    check(worker, &[("info", "{{.Swarm.NodeAddr}}", &worker_ip)]);

    // These commands would wait for events or print for ever if they did not check the template.
    for command in ["events", "stats", "service ls", "node inspect self"] {
        let message = manager.refused(&format!("{command} --format {{{{.Colour}}}}"));
        assert!(
            message.starts_with("error: --format: unknown field .Colour: use one of .")
                && message.lines().count() == 1,
            "{command}: {message}"
        );
    }

    // A script must not create a second cluster because a node is stopped.
    worker.ok("stop");
    let refusal = worker.refused("info -f {{.Swarm.LocalNodeState}}");
    assert!(refusal.contains("is not running"), "{refusal}");
}
