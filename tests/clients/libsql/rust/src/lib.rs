//! The node that with_servers.py started.

use std::env;

pub async fn connect() -> libsql::Result<libsql::Connection> {
    let [url, token] = ["LIBSQL_URL", "LIBSQL_TOKEN"].map(|name| env::var(name).expect("run by with_servers.py"));
    // Without its feature "tls", the crate has no connector of its own.
    let connector = hyper::client::HttpConnector::new();
    libsql::Builder::new_remote(url, token).connector(connector).build().await?.connect()
}
