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
	return openAt(t, os.Getenv("LIBSQL_URL"))
}

// overEachProtocol runs a test over HTTP and WebSocket, and drops its table after each run.
func overEachProtocol(t *testing.T, table string, test func(*testing.T, *sql.DB)) {
	plain, secure := os.Getenv("LIBSQL_URL"), os.Getenv("LIBSQL_TLS_URL")
	for _, u := range []string{plain, strings.Replace(plain, "http", "ws", 1), strings.Replace(secure, "http", "ws", 1)} {
		if scheme, _, ok := strings.Cut(u, ":"); ok {
			t.Run(scheme, func(t *testing.T) {
				db := openAt(t, u)
				defer db.Exec("DROP TABLE " + table)
				test(t, db)
			})
		}
	}
}

func openAt(t *testing.T, u string) *sql.DB {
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

func isSame(got, want any) bool {
	if when, ok := want.(time.Time); ok {
		read, ok := got.(time.Time)
		return ok && read.Equal(when)
	}
	return got == want
}

func TestValues(t *testing.T) { overEachProtocol(t, "gv", values) }

func values(t *testing.T, db *sql.DB) {
	must(t, db.Ping())
	_, err := db.Exec("CREATE TABLE gv(i INTEGER, r REAL, t TEXT, b BLOB, n, d DATETIME)")
	must(t, err)
	when := time.Date(2026, 5, 6, 7, 8, 9, 123000000, time.UTC)
	var sent any = when
	if !strings.HasSuffix(t.Name(), "/http") {
		// Over WebSocket, the driver converts no times, in either direction.
		_, err = db.Exec("SELECT ?", when)
		wantError(t, err, "unsupported value type")
		sent = when.Format("2006-01-02 15:04:05.999999999-07:00")
	}
	for _, blob := range [][]byte{{1}, {1, 2}, {1, 2, 3}, {0, 255, 254, 253}} {
		res, err := db.Exec("INSERT INTO gv VALUES(?,?,?,?,?,?)", int64(9007199254740993), 0.25, "žluť \"x\"", blob, nil, sent)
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
		var d any
		must(t, db.QueryRow("SELECT * FROM gv WHERE rowid=:id", sql.Named("id", id)).Scan(&i, &r, &s, &b, &nothing, &d))
		if i != 9007199254740993 || r != 0.25 || s != "žluť \"x\"" || nothing.Valid || !isSame(d, sent) {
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

func TestCommitRollbackAndAnErrorInBetween(t *testing.T) {
	overEachProtocol(t, "gc", func(t *testing.T, db *sql.DB) {
		_, err := db.Exec("CREATE TABLE gc(x UNIQUE)")
		must(t, err)
		for x, end := range []func(*sql.Tx) error{(*sql.Tx).Rollback, (*sql.Tx).Commit} {
			tx, err := db.Begin()
			must(t, err)
			_, err = tx.Exec("INSERT INTO gc VALUES(?)", x)
			must(t, err)
			_, err = tx.Exec("INSERT INTO gc VALUES(?)", x)
			wantError(t, err, "UNIQUE constraint failed")
			must(t, end(tx))
		}
		var stored string
		must(t, db.QueryRow("SELECT group_concat(x) FROM gc").Scan(&stored))
		if stored != "1" {
			t.Errorf("stored: %s", stored)
		}
	})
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

// Over HTTP, the driver closes its stream whenever it takes a connection from the pool.
func TestForeignKeysStayOff(t *testing.T) {
	overEachProtocol(t, "gchild", func(t *testing.T, db *sql.DB) {
		db.SetMaxOpenConns(1)
		for _, statement := range []string{
			"CREATE TABLE gparent(id INTEGER PRIMARY KEY)", "INSERT INTO gparent VALUES(1)",
			"CREATE TABLE gchild(p REFERENCES gparent ON DELETE CASCADE)", "INSERT INTO gchild VALUES(1)",
			"PRAGMA foreign_keys=OFF", "DROP TABLE gparent", "PRAGMA foreign_keys=ON",
		} {
			_, err := db.Exec(statement)
			must(t, err)
		}
		var rows, checks int
		must(t, db.QueryRow("SELECT (SELECT count(*) FROM gchild), * FROM pragma_foreign_keys").Scan(&rows, &checks))
		if rows != 1 || checks != 1 {
			t.Errorf("%d rows, foreign_keys=%d", rows, checks)
		}
	})
}

func TestWebTokenHasTheLimitsOfItsUser(t *testing.T) {
	jwt := os.Getenv("LIBSQL_JWT")
	if jwt == "" {
		t.Skip("the open node has no users")
	}
	_, err := open(t).Exec("CREATE TABLE granted(n)")
	must(t, err)
	t.Setenv("LIBSQL_TOKEN", jwt)
	overEachProtocol(t, "granted", func(t *testing.T, db *sql.DB) {
		_, err := db.Exec("INSERT INTO granted VALUES(1)")
		must(t, err)
		_, err = db.Exec("DELETE FROM granted")
		wantError(t, err, "not authorized")
	})
}
