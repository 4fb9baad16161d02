//! The crate `libsql`, with a remote database.

use libsql::{Connection, Result, TransactionBehavior, Value, named_params, params};
use libsql_clients::{connect, connect_at};

async fn count(db: &Connection, table: &str) -> Result<i64> {
    db.query(&format!("SELECT count(*) FROM {table}"), ()).await?.next().await?.expect("a row").get(0)
}

#[track_caller]
fn fails_with<T>(result: Result<T>, text: &str) {
    let error = result.err().expect("an error").to_string();
    assert!(error.contains(text), "{error}");
}

#[tokio::test]
async fn values_come_back_as_they_were() -> Result<()> {
    let db = connect().await?;
    db.execute_batch("CREATE TABLE rv(i INTEGER, r REAL, t TEXT, b BLOB, n);").await?;
    let values = params![i64::MAX, 0.25, "žluť", vec![1u8, 255], Value::Null];
    db.execute("INSERT INTO rv VALUES(?1, ?2, ?3, ?4, ?5)", values).await?;
    let mut rows = db.query("SELECT * FROM rv WHERE r = :r", named_params! { ":r": 0.25 }).await?;
    let row = rows.next().await?.expect("a row");
    assert_eq!(row.get::<i64>(0)?, i64::MAX);
    assert_eq!(row.get::<f64>(1)?, 0.25);
    assert_eq!(row.get::<String>(2)?, "žluť");
    assert_eq!(row.get::<Vec<u8>>(3)?, [1, 255]);
    assert_eq!(row.get_value(4)?, Value::Null);
    assert_eq!(db.last_insert_rowid(), 1);
    Ok(())
}

#[tokio::test]
async fn only_a_committed_transaction_is_stored() -> Result<()> {
    let db = connect().await?;
    db.execute("CREATE TABLE rt(x UNIQUE)", ()).await?;
    let tx = db.transaction().await?;
    assert_eq!(tx.execute("INSERT INTO rt VALUES(1)", ()).await?, 1);
    tx.commit().await?;

    let tx = db.transaction_with_behavior(TransactionBehavior::Immediate).await?;
    tx.execute("DELETE FROM rt", ()).await?;
    tx.rollback().await?;

    let tx = db.transaction().await?;
    tx.execute("INSERT INTO rt VALUES(2)", ()).await?;
    fails_with(tx.execute("INSERT INTO rt VALUES(1)", ()).await, "UNIQUE constraint failed");
    drop(tx);

    let script = "INSERT INTO rt VALUES(7); INSERT INTO rt VALUES(1);";
    fails_with(db.execute_transactional_batch(script).await, "UNIQUE constraint failed");
    assert_eq!(count(&db, "rt").await?, 1);
    Ok(())
}

#[tokio::test]
async fn read_only_transaction_cannot_write() -> Result<()> {
    let db = connect().await?;
    db.execute("CREATE TABLE rr(x)", ()).await?;
    let tx = db.transaction_with_behavior(TransactionBehavior::ReadOnly).await?;
    fails_with(tx.execute("INSERT INTO rr VALUES(1)", ()).await, "readonly");
    assert_eq!(count(&tx, "rr").await?, 0);
    tx.commit().await
}

#[tokio::test]
async fn only_the_url_switches_foreign_keys_off_for_transactions() -> Result<()> {
    let db = connect_at("/no-fk/").await?;
    db.execute_batch(
        "CREATE TABLE rp(id INTEGER PRIMARY KEY); CREATE TABLE rc(parent REFERENCES rp ON DELETE CASCADE);
         INSERT INTO rp VALUES(1); INSERT INTO rc VALUES(1);",
    )
    .await?;
    let (plain, off) = (connect().await?, "PRAGMA foreign_keys=OFF");
    for error in [plain.execute(off, ()).await.err(), plain.execute_batch(off).await.err(), plain.query(off, ()).await.err()] {
        assert!(error.expect("a refusal").to_string().contains("/no-fk/"));
    }
    db.execute(off, ()).await?;
    let tx = db.transaction().await?;
    tx.execute("DROP TABLE rp", ()).await?;
    tx.commit().await?;
    assert_eq!(count(&db, "rc").await?, 1);
    Ok(())
}
