//! The calls that watch and explain the cluster.
use hyper::Method;

use super::{Client, Lines, NetworkStream, Result, segment, with_query};
use crate::types::{
    DashboardLogin, Explanation, Forecast, ForecastQuery, History, HistoryQuery, Overview, Problem,
    Profile, ProfileQuery, TapLine, TaskPage, TaskPageQuery, WhyQuery,
};

impl Client {
    pub async fn overview(&self) -> Result<Overview> {
        self.get("/v1/overview").await
    }

    pub async fn task_page(&self, query: &TaskPageQuery) -> Result<TaskPage> {
        self.get(&with_query("/v1/overview/tasks", query)?).await
    }

    pub async fn history(&self, query: &HistoryQuery) -> Result<History> {
        self.get(&with_query("/v1/history", query)?).await
    }

    /// The worst problem comes first.
    pub async fn problems(&self) -> Result<Vec<Problem>> {
        self.get("/v1/problems").await
    }

    /// Explains each object that has this name.
    pub async fn why(&self, name: &str) -> Result<Vec<Explanation>> {
        let query = WhyQuery {
            name: name.to_owned(),
        };
        self.get(&with_query("/v1/why", &query)?).await
    }

    /// Returns one forecast for all nodes of the query. Without nodes, returns one for each node.
    pub async fn forecast(&self, query: &ForecastQuery) -> Result<Vec<Forecast>> {
        self.get(&with_query("/v1/forecast", query)?).await
    }

    pub async fn tap(&self, service: &str) -> Result<Lines<TapLine>> {
        self.stream(&format!("/v1/services/{}/tap", segment(service)))
            .await
    }

    pub async fn profile(&self, service: &str, query: &ProfileQuery) -> Result<Profile> {
        self.get(&with_query(
            &format!("/v1/services/{}/profile", segment(service)),
            query,
        )?)
        .await
    }

    pub async fn create_dashboard_login(&self) -> Result<DashboardLogin> {
        self.send(Method::POST, "/v1/dashboard/logins", &()).await
    }

    /// Like [`Client::create_dashboard_login`], for a link that does not lead to the host name of the dashboard.
    pub async fn create_direct_dashboard_login(&self) -> Result<DashboardLogin> {
        self.send(Method::POST, "/v1/dashboard/logins?direct=true", &())
            .await
    }

    /// Opens a stream on which a manager serves the dashboard by HTTP/1.1.
    pub async fn connect_dashboard(&self) -> Result<NetworkStream> {
        self.upgrade("/v1/dashboard/connect").await
    }
}
