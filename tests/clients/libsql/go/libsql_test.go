// Package clients tests libSQL's driver for database/sql against a node that with_servers.py started.
package clients

import (
	"bytes"
	"context"
	"database/sql"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	_ "github.com/tursodatabase/libsql-client-go/libsql"
)

func open(t *testing.T) *sql.DB {
	u := os.Getenv("LIBSQL_URL")
	if tok := os.Getenv("LIBSQL_TOKEN"); tok != "" {
		u += "?authToken=" + tok
	}
	db, err := sql.Open("libsql", u)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got error %v, want one with %q", err, text)
	}
}

func TestValues(t *testing.T) {
	db := open(t)
	must(t, db.Ping())
	_, err := db.Exec("CREATE TABLE gv(i INTEGER, r REAL, t TEXT, b BLOB, n, d DATETIME)")
	must(t, err)
	when := time.Date(2026, 5, 6, 7, 8, 9, 123000000, time.UTC)
	for _, blob := range [][]byte{{1}, {1, 2}, {1, 2, 3}, {0, 255, 254, 253}} {
		res, err := db.Exec("INSERT INTO gv VALUES(?,?,?,?,?,?)", int64(9007199254740993), 0.25, "žluť \"x\"", blob, nil, when)
		must(t, err)
		id, _ := res.LastInsertId()
		n, _ := res.RowsAffected()
		if n != 1 {
			t.Errorf("%d rows affected", n)
		}
		var i int64
		var r float64
		var s string
		var b []byte
		var nothing sql.NullString
		var d time.Time
		must(t, db.QueryRow("SELECT * FROM gv WHERE rowid=:id", sql.Named("id", id)).Scan(&i, &r, &s, &b, &nothing, &d))
		if i != 9007199254740993 || r != 0.25 || s != "žluť \"x\"" || nothing.Valid || !d.Equal(when) {
			t.Error(i, r, s, nothing, d)
		}
		if !bytes.Equal(b, blob) {
			t.Errorf("blob %v came back as %v", blob, b)
		}
	}
}

func TestTransactions(t *testing.T) {
	db := open(t)
	_, err := db.Exec("CREATE TABLE gt(x UNIQUE); INSERT INTO gt VALUES(0);")
	must(t, err)
	tx, err := db.BeginTx(context.Background(), nil)
	must(t, err)
	_, err = tx.Exec("INSERT INTO gt VALUES(?)", 1)
	must(t, err)
	must(t, tx.Commit())
	tx, err = db.Begin()
	must(t, err)
	_, err = tx.Exec("DELETE FROM gt")
	must(t, err)
	must(t, tx.Rollback())
	_, err = db.Exec("INSERT INTO gt VALUES(1)")
	wantError(t, err, "UNIQUE constraint failed")
	// The driver sends a script without BEGIN, so what ran before an error stays.
	_, err = db.Exec("INSERT INTO gt VALUES(2); INSERT INTO gt VALUES(1); INSERT INTO gt VALUES(3)")
	wantError(t, err, "UNIQUE constraint failed")
	st, err := db.Prepare("SELECT count(*) FROM gt WHERE x < ?")
	must(t, err)
	var n int
	must(t, st.QueryRow(100).Scan(&n))
	if n != 3 {
		t.Errorf("%d rows", n)
	}
	conn, err := db.Conn(context.Background())
	must(t, err)
	defer conn.Close()
	for i := 0; i < 3; i++ {
		if err := conn.QueryRowContext(context.Background(), "SELECT ?", i).Scan(&n); err != nil {
			t.Error("a pinned connection:", err)
		}
	}
}

func TestDriverCannotReadInfinity(t *testing.T) {
	var x float64
	wantError(t, open(t).QueryRow("SELECT 9e999").Scan(&x), "1e999")
}

func TestIdleTransactionExpiresAndIdleConnectionDoesNot(t *testing.T) {
	idle, err := strconv.Atoi(os.Getenv("LIBSQL_IDLE"))
	must(t, err)
	db, ctx := open(t), context.Background()
	conn, err := db.Conn(ctx)
	must(t, err)
	defer conn.Close()
	_, err = conn.ExecContext(ctx, "CREATE TABLE gi(x)")
	must(t, err)
	tx, err := db.Begin()
	must(t, err)
	_, err = tx.Exec("INSERT INTO gi VALUES(1)")
	must(t, err)
	time.Sleep(time.Duration(idle)*time.Second + 1200*time.Millisecond)
	if _, err = tx.Exec("INSERT INTO gi VALUES(2)"); err == nil {
		t.Error("a statement ran after the transaction had expired")
	}
	if tx.Commit() == nil {
		t.Error("an expired transaction was committed")
	}
	var n int
	must(t, conn.QueryRowContext(ctx, "SELECT count(*) FROM gi").Scan(&n))
	if n != 0 {
		t.Errorf("%d rows", n)
	}
}
