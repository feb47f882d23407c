//! The data of the dashboard: one answer for the whole cluster, pages of tasks, and graphs.
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use axum::Json;
use minicloud_client::types::{
    Call, History, HistoryQuery, ManagerStatus, NodeFacts, NodeOverview, Overview, RouteOverview,
    ServiceFacts, ServiceOverview, StackOverview, TaskPage, TaskPageQuery, VolumeOverview,
};
use minicloud_core::access::UserRole;
use minicloud_core::id::{NodeId, ServiceId};
use minicloud_core::state::{ClusterState, Node, Object, Service, Task};
use minicloud_node_monitor::diagnosis::Situation;
use minicloud_node_monitor::history::Subject;
use minicloud_node_monitor::limits::LOAD_AGE_MAX;
use minicloud_node_volumes::CopyStatus;

use super::super::deployment::rerun;
use super::super::error::ApiError;
use super::super::extract::Params;
use super::super::{Context, State, certificate, node, service, sql, task, volume};
use crate::limits::{TASK_PAGE_DEFAULT, TASK_PAGE_MAX};
use crate::manager::monitor::{calculate, situation};

const STACK_LABELS: [&str; 2] = ["com.docker.stack.namespace", "com.docker.compose.project"];
const HISTORY_PERIOD_DEFAULT: Duration = Duration::from_secs(3600);

#[utoipa::path(
    get,
    path = "/v1/overview",
    security(("user" = ["viewer"])),
    tag = "monitoring",
    summary = "Show the nodes, services, calls, volumes, routes and problems, with the current load",
    responses((status = 200, body = Overview), ApiError)
)]
pub(crate) async fn overview(api: State) -> Result<Json<Overview>, ApiError> {
    let cluster = api.cluster()?;
    let situation = situation::current(&api.monitoring.monitor, &cluster, LOAD_AGE_MAX).await;
    let leader = cluster.leadership().borrow().leader;
    Ok(Json(
        calculate(move || describe(&api, &situation, leader)).await,
    ))
}

#[utoipa::path(
    get,
    path = "/v1/overview/tasks",
    security(("user" = ["viewer"])),
    operation_id = "task_page",
    tag = "monitoring",
    summary = "List one page of the tasks",
    params(TaskPageQuery),
    responses((status = 200, body = TaskPage), ApiError)
)]
pub(crate) async fn tasks(
    api: State,
    Params(query): Params<TaskPageQuery>,
) -> Result<Json<TaskPage>, ApiError> {
    let state = api.cluster()?.state();
    let service = query
        .service
        .as_ref()
        .map(|name| state.find_service(name))
        .transpose()?
        .map(|row| row.id);
    let node = query
        .node
        .as_ref()
        .map(|name| state.find_node(name))
        .transpose()?
        .map(|row| row.id);
    let listed = state.clone();
    let mut page = calculate(move || page(&listed, service, node, &query)).await;
    task::mark_sleeping(&api, &state, &mut page.tasks).await;
    Ok(Json(page))
}

#[utoipa::path(
    get,
    path = "/v1/history",
    security(("user" = ["viewer"])),
    tag = "monitoring",
    summary = "Show the load of the cluster, a service or a node over time",
    params(HistoryQuery),
    responses((status = 200, body = History), ApiError)
)]
pub(crate) async fn history(
    api: State,
    Params(query): Params<HistoryQuery>,
) -> Result<Json<History>, ApiError> {
    let state = api.cluster()?.state();
    let subject = match (&query.service, &query.node) {
        (Some(_), Some(_)) => return Err(ApiError::invalid("name a service or a node, not both")),
        (Some(name), None) => Subject::Service(state.find_service(name)?.spec.name.clone()),
        (None, Some(name)) => Subject::Node(state.find_node(name)?.id),
        (None, None) => Subject::Cluster,
    };

    let period = query
        .seconds
        .map_or(HISTORY_PERIOD_DEFAULT, Duration::from_secs);
    let (archive, now) = (
        api.monitoring.monitor.collector.archive.clone(),
        api.clock.now(),
    );
    let history = calculate(move || Some(archive.lock().as_ref()?.history(&subject, period, now)));
    Ok(Json(history.await.unwrap_or_default()))
}

fn describe(api: &Context, situation: &Situation, leader: Option<NodeId>) -> Overview {
    let state = &situation.state;
    let mut nodes = Vec::from_iter(
        state
            .nodes
            .values()
            .map(|node| of_node(api, situation, node, leader)),
    );
    nodes.sort_by(|a, b| a.summary.hostname.cmp(&b.summary.hostname));
    let services = state.services.values().filter(|service| !service.removing);
    let mut services = Vec::from_iter(services.map(|service| of_service(api, situation, service)));
    services.sort_by(|a, b| a.summary.name.cmp(&b.summary.name));

    Overview {
        now_ms: situation.now,
        cluster_id: api.peers.local().cluster(),
        manager: api.hostname.clone(),
        has_quorum: situation.missing_managers.is_empty(),
        user: api.user().map(|user| user.name.clone()),
        role: api
            .user()
            .map_or(UserRole::Administrator, |user| user.grants.role),
        restriction: api.restriction.map(str::to_owned),
        nodes,
        services,
        stacks: stacks(api, state),
        calls: calls(situation),
        bottleneck: situation.bottleneck().and_then(|id| name_of(state, id)),
        volumes: volumes(api, situation),
        routes: routes(api, situation),
        certificates: certificate::listed(state, situation.now),
        problems: situation.problems(),
    }
}

fn of_node(
    api: &Context,
    situation: &Situation,
    node: &Node,
    leader: Option<NodeId>,
) -> NodeOverview {
    let load = situation.load.nodes.get(&node.id);
    let status = if situation.missing_managers.contains(&node.id) || !node.is_ready() {
        ManagerStatus::Unreachable
    } else if leader == Some(node.id) && situation.missing_managers.is_empty() {
        ManagerStatus::Leader
    } else {
        ManagerStatus::Reachable
    };

    let (tasks, disk) = (
        situation.state.tasks_of_node(node.id),
        load.and_then(|load| load.report.disk),
    );
    let facts = NodeFacts {
        version: node.description.version.clone(),
        tasks_running: tasks.filter(|task| situation.state.serves(task)).count(),
        cores: f64::from(node.description.cpu_millis) / 1e3,
        memory_total_bytes: node.description.memory_bytes,
        cores_used: load.map(|load| load.cores),
        memory_bytes: load.and_then(|load| load.report.usage.memory_bytes),
        disk_free_bytes: disk.map(|disk| disk.free_bytes),
        disk_total_bytes: disk.map(|disk| disk.total_bytes),
    };
    NodeOverview::new(node::summary(api, node, &[(node.id, status)].into()), facts)
}

fn of_service(api: &Context, situation: &Situation, service: &Service) -> ServiceOverview {
    let (state, load) = (&situation.state, situation.load.of_service(service.id));
    let mut summary = service::summary(state, service);
    api.redact_summary(state, &mut summary);

    let tasks = state.tasks_of_service(service.id);
    let updated = tasks
        .filter(|task| state.serves(task) && task.template_version == service.template_version);
    let (is_own, runs_once) = (
        api.owns(state, Object::service(service)),
        rerun::runs_once(state, service),
    );
    let secrets = service.spec.task.secrets.iter().filter(|_| is_own);
    let facts = ServiceFacts {
        stack: STACK_LABELS
            .iter()
            .find_map(|key| service.spec.labels.get(*key))
            .cloned(),
        update: service.update.clone(),
        tasks_updated: u32::try_from(updated.count()).unwrap_or(u32::MAX),
        tasks_sleeping: load.sleeping,
        can_roll_back: service.previous_spec.is_some(),
        is_own,
        runs_once,
        snapshots: match runs_once {
            true => rerun::volumes(api, state, &service.spec),
            false => Vec::new(),
        },
        secrets: secrets.map(|secret| secret.name.clone()).collect(),
        is_database: sql::is_database(api, service),
        traffic: load.served.traffic(),
        requests_queued: load.queued,
        cores_used: load.cores,
        memory_bytes: load.memory_bytes,
    };
    ServiceOverview::new(summary, facts)
}

fn stacks(api: &Context, state: &ClusterState) -> Vec<StackOverview> {
    let mut rows = Vec::from_iter(state.deployments());
    rows.sort_by_key(|row| (&row.stack, Reverse(row.number)));
    rows.dedup_by_key(|row| row.stack.clone());

    let stacks = rows.into_iter().map(|newest| StackOverview {
        name: newest.stack.clone(),
        state: newest.state,
        is_own: api
            .limits()
            .is_none_or(|grants| grants.check_deploys(state, &newest.stack).is_ok()),
    });
    stacks.collect()
}

fn calls(Situation { state, load, .. }: &Situation) -> Vec<Call> {
    let name = |end: Option<ServiceId>| end.map_or(Some(None), |id| name_of(state, id).map(Some));
    let calls = load.calls.iter().filter_map(|((from, to), rates)| {
        Some(Call {
            from: name(*from)?,
            to: name(*to)?,
            traffic: rates.traffic(),
        })
    });

    let mut calls = Vec::from_iter(calls);
    calls.sort_by(|a, b| (&a.from, &a.to).cmp(&(&b.from, &b.to)));
    calls
}

fn volumes(api: &Context, Situation { state, load, .. }: &Situation) -> Vec<VolumeOverview> {
    let mut listed = Vec::from_iter(state.volumes.values().filter(|row| volume::is_listed(row)));
    listed.sort_by_key(|row| &row.spec.name);
    let volumes = listed.into_iter().map(|row| {
        let copies = volume::copies::details(state, row, &CopyStatus::default());
        let mut overview = VolumeOverview::new(volume::summary(state, row), copies);
        overview.used_bytes = load.used_bytes(row);
        overview.is_own = api.owns(state, Object::volume(row));
        overview.kept_ms = volume::removal::time_kept(state, row).as_millis() as u64;
        overview
    });
    volumes.collect()
}

fn routes(api: &Context, situation: &Situation) -> Vec<RouteOverview> {
    let port = situation
        .load
        .nodes
        .get(&api.own_id())
        .into_iter()
        .chain(situation.load.nodes.values())
        .find_map(|node| node.report.https_port);
    let mut routes = Vec::new();
    for service in situation
        .state
        .services
        .values()
        .filter(|service| !service.removing)
    {
        routes.extend(service.spec.routes.iter().map(|route| RouteOverview {
            host: route.host.clone(),
            path: route.path.clone(),
            service: service.spec.name.clone(),
            url: port.map(|port| service::url(&route.host, port, &route.path)),
            problem: situation.uncertified.get(&route.host).cloned(),
        }));
    }
    routes.sort_by(|a, b| (&a.host, &a.path, &a.service).cmp(&(&b.host, &b.path, &b.service)));
    routes
}

fn page(
    state: &ClusterState,
    service: Option<ServiceId>,
    node: Option<NodeId>,
    query: &TaskPageQuery,
) -> TaskPage {
    let search = query.search.trim().to_lowercase();
    let is_found = |task: &Task| {
        let node = task::node_name(state, task.node).unwrap_or_default();
        let (name, status) = (state.task_name(task), &task.status);
        let text = format!(
            "{name} {} {node} {} {}",
            task.id, status.state, status.message
        );
        text.to_lowercase().contains(&search)
    };
    let tasks = state.tasks.values().filter(|task| {
        service.is_none_or(|id| task.service == id)
            && node.is_none_or(|id| task.node == Some(id))
            && (query.all || task.is_live())
            && (search.is_empty() || is_found(task))
    });

    let mut tasks = Vec::from_iter(tasks);
    tasks.sort_by_cached_key(|task| {
        let name = state
            .services
            .get(&task.service)
            .map(|service| &service.spec.name);
        (name, task.slot, Reverse((task.created, task.id)))
    });
    let shown = tasks
        .iter()
        .skip(query.offset)
        .take(query.limit.unwrap_or(TASK_PAGE_DEFAULT).min(TASK_PAGE_MAX));
    TaskPage {
        total: tasks.len(),
        tasks: shown
            .map(|row| task::summary(state, row, &BTreeMap::new()))
            .collect(),
    }
}

fn name_of(state: &ClusterState, id: ServiceId) -> Option<String> {
    let service = state
        .services
        .get(&id)
        .filter(|service| !service.removing)?;
    Some(service.spec.name.clone())
}
