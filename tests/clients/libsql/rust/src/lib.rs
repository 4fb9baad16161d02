//! The node that with_servers.py started.

use std::env;

pub async fn connect() -> libsql::Result<libsql::Connection> {
    connect_at("").await
}

/// `path` has the settings of the connection.
pub async fn connect_at(path: &str) -> libsql::Result<libsql::Connection> {
    let [url, token] = ["LIBSQL_URL", "LIBSQL_TOKEN"].map(|name| env::var(name).expect("run by with_servers.py"));
    // Without its feature "tls", the crate has no connector of its own.
    let connector = hyper::client::HttpConnector::new();
    libsql::Builder::new_remote(url + path, token).connector(connector).build().await?.connect()
}
