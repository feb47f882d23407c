//! The commands of the scenarios. Each line is a command, followed by words and by options of the
//! form `key=value`.
mod arguments;
mod automation;
mod file;
mod network;
mod node;
mod render;
mod route;
mod service;
mod spec;
mod task;
mod volume;

use minicloud_core::command::{Outcome, Rejection};
use minicloud_core::spec::FileKind;

use crate::world::World;
use arguments::{Arguments, duration};

/// The output of a command, or the reason why the cluster rejected it.
type Answer = Result<String, Rejection>;

/// Runs one line and returns its output.
pub(crate) fn run(world: &mut World, line: &str) -> String {
    let words: Vec<&str> = line.split_whitespace().collect();
    let [command, rest @ ..] = words.as_slice() else {
        return String::new();
    };
    match execute(world, command, &Arguments::parse(rest)) {
        Ok(output) => output,
        Err(rejection) => format!("refused: {rejection}"),
    }
}

fn execute(world: &mut World, command: &str, arguments: &Arguments) -> Answer {
    match command {
        "cluster" => node::create_cluster(world, arguments),
        "update-cluster" => node::update_cluster(world, arguments),
        "upgrade" => without_output(world.upgrade()),
        "add-nodes" => node::add(world, arguments),
        "node" => node::update(world, arguments),
        "remove-node" => node::remove(world, arguments),
        "spread" => Ok(node::spread(world)),

        "create-network" => network::create(world, arguments),
        "remove-network" => network::remove(world, arguments),
        "addresses" => Ok(render::addresses(world)),
        "resolve" => network::resolve(world, arguments),

        "route" => Ok(route::show(world, arguments)),
        "route-ports" => route::set_ports(world, arguments),

        "create-volume" => volume::create(world, arguments),
        "remove-volume" => volume::remove(world, arguments),
        "update-volume" => volume::update(world, arguments),
        "recover-volume" => volume::recover(world, arguments),
        "begin-fill" => volume::begin_fill(world, arguments),
        "finish-fill" => volume::finish_fill(world, arguments),
        "miss" => volume::miss(world, arguments),
        "resign" => volume::resign(world, arguments),
        "copy" => Ok(volume::run_copies(world)),
        "copies" => Ok(volume::list_copies(world)),
        "volumes" => Ok(render::volumes(world)),

        "seal-key" => file::set_seal_key(world, arguments),
        "create-secret" => file::create(world, FileKind::Secret, arguments),
        "create-config" => file::create(world, FileKind::Config, arguments),
        "label-config" => file::set_labels(world, FileKind::Config, arguments),
        "remove-secret" => file::remove(world, FileKind::Secret, arguments),
        "remove-config" => file::remove(world, FileKind::Config, arguments),
        "lose-secret" => file::lose(world, FileKind::Secret, arguments),
        "files" => Ok(render::files(world)),

        "create-service" => service::create(world, arguments),
        "update-service" => service::update(world, arguments),
        "rollback" => service::rollback(world, arguments),
        "scale" => service::scale(world, arguments),
        "remove-service" => service::remove(world, arguments),
        "service" => service::show(world, arguments),
        "find-service" => service::find(world, arguments),
        "texts" => render::texts(world, arguments.word(0)),

        "runs" => automation::runs(world, arguments),
        "run-job" | "pause" | "resume" | "resize" | "approve" | "disapprove" => {
            automation::command(world, command, arguments)
        }
        "rebalance" => automation::rebalance(world, arguments),
        "new-leader" => {
            world.leading_for = std::time::Duration::ZERO;
            Ok(String::new())
        }

        "tasks" => task::list(world, arguments),
        "find-task" => task::find(world, arguments),
        "run" => Ok(task::run_agents(world)),
        "report" => task::report(world, arguments),
        "stick" => task::stick(world, arguments),
        "unstick" => task::unstick(world, arguments),

        "plan" => {
            let plan = world.plan_and_apply();
            Ok(render::plan(world, &plan))
        }
        "settle" => {
            world.settle();
            Ok(String::new())
        }
        "advance" => {
            world.advance(duration(arguments.word(0)));
            Ok(String::new())
        }
        "set-clock-back" => {
            world.set_clock_back(duration(arguments.word(0)));
            Ok(String::new())
        }
        "events" => Ok(render::events(&std::mem::take(&mut world.events))),

        command => panic!("no such command: {command}"),
    }
}

/// The answer to a command that has no output.
fn without_output(outcome: Outcome) -> Answer {
    outcome.map(|_| String::new())
}
